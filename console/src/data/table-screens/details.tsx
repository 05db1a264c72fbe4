// The cards of the settings that only show something.
import { dynamodb } from '../../api/index.ts';
import { Await, Card, CodeBlock, CopyButton, Table, useLoad } from '../../ui/index.ts';
import type { TableProps } from '../tables/description.ts';

interface Tag {
  readonly Key: string;
  readonly Value: string;
}

export function TagsCard({ table: { TableArn } }: TableProps) {
  const tags = useLoad((signal) => listTags(TableArn, signal), [TableArn]);
  const isUntagged = tags.data?.length === 0;
  return (
    <Card flush title="Tags" description={isUntagged && 'This table has no tags.'}>
      {!isUntagged && (
        <Await value={tags}>
          {(rows) => (
            <Table
              label="Tags"
              rows={rows}
              rowKey={({ Key }) => Key}
              columns={[
                { header: 'Key', cell: ({ Key }) => <span class="wrap">{Key}</span> },
                { header: 'Value', cell: ({ Value }) => <span class="wrap">{Value}</span> },
              ]}
            />
          )}
        </Await>
      )}
    </Card>
  );
}

export function DescriptionCard({ table }: TableProps) {
  const text = JSON.stringify({ Table: table }, null, 2);
  return (
    <Card
      title="Description"
      description="The response of DescribeTable."
      actions={<CopyButton text={text} />}
    >
      <CodeBlock text={text} />
    </Card>
  );
}

async function listTags(ResourceArn: string, signal: AbortSignal): Promise<Tag[]> {
  type Output = { Tags?: Tag[]; NextToken?: string };
  const tags: Tag[] = [];
  let NextToken: string | undefined;
  do {
    const page: Output = await dynamodb(
      'ListTagsOfResource',
      { ResourceArn, NextToken },
      { signal },
    );
    tags.push(...(page.Tags ?? []));
    NextToken = page.NextToken;
  } while (NextToken !== undefined);
  return tags.sort((a, b) => a.Key.localeCompare(b.Key));
}

import { useMemo, useState } from 'preact/hooks';
import { dynamodb } from '../../api/index.ts';
import { counted, formatTime } from '../../format.ts';
import { setQuery, useRoute } from '../../router.ts';
import {
  Await,
  Badge,
  Button,
  Card,
  CodeBlock,
  Dialog,
  EmptyState,
  Notice,
  Segmented,
  useLoad,
} from '../../ui/index.ts';
import { AttributeCell } from '../items/attribute-cell.tsx';
import { keyNamesOf, type TableProps } from '../tables/description.ts';
import { itemText } from '../values/text.ts';
import { Changes } from '../values/value-cell.tsx';
import { changedNames, fromWire, type Item, type WireItem } from '../values/wire.ts';
import { type SizedColumn, VirtualTable } from '../virtual-table.tsx';
import { type Start, StreamReader, type StreamRecord } from './reader.ts';
import { StreamCard } from './setting.tsx';

const POLL_MS = 1_000;
/** A stream of many shards is polled less often, so that it gets at most 20 requests a second. */
const POLL_MS_PER_SHARD = 50;
const RECORDS_MAX = 1_000;
const BYTES_MAX = 16 * 1024 * 1024;
const NAMES_SHOWN_MAX = 12;
/** In pixels. With the other columns, they fit into a window of 1 280 pixels. */
const KEY_WIDTHS = { partition: 280, sort: 200 };
const STARTS = [
  ['LATEST', 'From now'],
  ['TRIM_HORIZON', 'From the oldest'],
] as const;
const EVENTS = {
  INSERT: ['Insert', 'good'],
  MODIFY: ['Modify', 'info'],
  REMOVE: ['Remove', 'bad'],
} as const;

/** A record with the contents of its row. */
interface Change {
  readonly record: StreamRecord;
  readonly key: Item;
  readonly attributes: string;
}

export function StreamTab(props: TableProps) {
  const { table } = props;
  const start = useRoute().query.get('from') === 'oldest' ? 'TRIM_HORIZON' : 'LATEST';
  const arn = table.StreamSpecification?.StreamEnabled ? table.LatestStreamArn : undefined;
  return (
    <>
      <StreamCard {...props} />
      {arn === undefined ? (
        <Card flush>
          <EmptyState icon="activity" title="This table has no stream">
            Turn it on to watch here how items are inserted, modified and removed.
          </EmptyState>
        </Card>
      ) : (
        <Live key={arn} arn={arn} start={start} keyNames={keyNamesOf(table)} />
      )}
    </>
  );
}

function Live({ arn, start, keyNames }: { arn: string; start: Start; keyNames: string[] }) {
  const feed = useMemo(() => new Feed(new StreamReader(dynamodb, arn, start), keyNames), [start]);
  const [frozen, setFrozen] = useState<readonly Change[]>();
  const [opened, setOpened] = useState<Change>();
  const waitMs = Math.max(POLL_MS, POLL_MS_PER_SHARD * feed.reader.openShards);
  const polled = useLoad(async () => frozen ?? feed.poll(), [start], waitMs);
  const columns: SizedColumn<Change>[] = [
    ...keyNames.map((name, i): SizedColumn<Change> => {
      const width = i === 0 ? KEY_WIDTHS.partition : KEY_WIDTHS.sort;
      return {
        id: `key ${name}`,
        header: name,
        width,
        cell: (change) => (
          <AttributeCell
            value={change.key.get(name)}
            isKey
            width={width}
            onOpen={i === 0 ? () => setOpened(change) : undefined}
          />
        ),
      };
    }),
    { id: 'event', header: 'Event', width: 105, cell: ({ record }) => <Event record={record} /> },
    { id: 'attributes', header: 'Changed attributes', width: 200, cell: (one) => one.attributes },
    { id: 'time', header: 'Time', width: 200, cell: (one) => formatTime(timeOf(one)) },
  ];
  const title = (
    <span class="row">
      Changes
      {polled.data && polled.error === undefined && (
        <Badge dot tone={frozen ? 'neutral' : 'good'}>
          {frozen ? 'Paused' : 'Live'}
        </Badge>
      )}
    </span>
  );
  const actions = (
    <>
      <Segmented
        label="Start"
        options={STARTS}
        value={start}
        onChange={(chosen) => {
          setFrozen(undefined);
          setQuery({ from: chosen === 'LATEST' ? '' : 'oldest' });
        }}
      />
      <Button
        icon={frozen ? 'play' : 'pause'}
        onClick={() => setFrozen(frozen ? undefined : (polled.data ?? []))}
      >
        {frozen ? 'Resume' : 'Pause'}
      </Button>
    </>
  );
  const shown = frozen ?? polled.data ?? [];
  const count = `${counted(feed.count, 'change')} read`;
  const footer = shown.length > 0 && (
    <span class="muted">
      {shown.length < feed.count ? `${count}, of which the newest are shown` : count}
    </span>
  );
  return (
    <>
      <Card flush title={title} actions={actions} footer={footer}>
        {feed.reader.hasGap && <Notice tone="warning">Some changes may be missing here.</Notice>}
        <Await value={polled}>
          {() =>
            shown.length === 0 ? (
              <EmptyState icon="activity" title="Waiting for changes">
                Write to the table from a program or another tab, and the change appears here.
              </EmptyState>
            ) : (
              <VirtualTable
                label="Changes"
                columns={columns}
                rows={shown}
                rowKey={({ record }) => record.eventID}
                onOpen={setOpened}
              />
            )
          }
        </Await>
      </Card>
      {opened && <RecordDialog change={opened} onClose={() => setOpened(undefined)} />}
    </>
  );
}

/** The newest changes of a stream, the newest first. */
class Feed {
  readonly reader: StreamReader;
  count = 0;
  readonly #keyNames: readonly string[];
  #changes: Change[] = [];

  constructor(reader: StreamReader, keyNames: readonly string[]) {
    this.reader = reader;
    this.#keyNames = keyNames;
  }

  async poll(): Promise<readonly Change[]> {
    await this.reader.poll((records) => {
      this.count += records.length;
      let bytes = 0;
      this.#changes = [...records.map((one) => this.#changeOf(one)).reverse(), ...this.#changes]
        .sort((a, b) => timeOf(b) - timeOf(a))
        .filter(({ record }, i) => {
          bytes += record.dynamodb.SizeBytes;
          return i < RECORDS_MAX && bytes <= BYTES_MAX;
        });
    });
    return this.#changes;
  }

  #changeOf(record: StreamRecord): Change {
    const { Keys, OldImage, NewImage } = record.dynamodb;
    const isKnown = record.eventName !== 'MODIFY' || (OldImage && NewImage);
    const names = isKnown ? changedNames(fromWire(OldImage ?? {}), fromWire(NewImage ?? {})) : [];
    const others = names.filter((name) => !this.#keyNames.includes(name));
    const more = others.length > NAMES_SHOWN_MAX ? ', …' : '';
    return {
      record,
      key: fromWire(Keys),
      attributes: others.slice(0, NAMES_SHOWN_MAX).join(', ') + more,
    };
  }
}

function timeOf({ record }: Change): number {
  return record.dynamodb.ApproximateCreationDateTime * 1000;
}

function Event({ record }: { record: StreamRecord }) {
  const [text, tone] = EVENTS[record.eventName];
  return <Badge tone={tone}>{record.userIdentity ? 'Expired' : text}</Badge>;
}

function RecordDialog({ change, onClose }: { change: Change; onClose(): void }) {
  const { Keys, OldImage, NewImage } = change.record.dynamodb;
  const image = (title: string, item: WireItem | undefined) =>
    item && (
      <div class="stack tight">
        <h3>{title}</h3>
        <CodeBlock text={itemText(fromWire(item), 'plain')} />
      </div>
    );
  return (
    <Dialog title="Change" wide onClose={onClose}>
      <div class="row">
        <Event record={change.record} />
        <span class="muted">{formatTime(timeOf(change))}</span>
      </div>
      {OldImage && NewImage && (
        <Changes before={fromWire(OldImage)} after={fromWire(NewImage)} headers={['Old', 'New']} />
      )}
      <div class="grid">
        {image('Old item', OldImage)}
        {image('New item', NewImage)}
        {!OldImage && !NewImage && image('Key', Keys)}
      </div>
    </Dialog>
  );
}

import { useState } from 'preact/hooks';
import { type WriteOptions, writeItems } from '../../../../src/tools/formats/portable.ts';
import { counted } from '../../format.ts';
import { Button, ErrorNotice, Notice, SelectField } from '../../ui/index.ts';
import { checkSameTable } from '../calls.ts';
import type { Request } from '../code/snippets.ts';
import { useJob } from '../job.ts';
import { keyNamesOf, type TableDescription } from '../tables/description.ts';
import type { Item } from '../values/wire.ts';
import { type PageOfItems, readPage } from './pages.ts';

type Format = WriteOptions['format'];

const LOSSY = 'Sets become lists, and bytes become Base64.';
const FORMATS: Readonly<Record<Format, { name: string; extension: string; hint: string }>> = {
  'dynamodb-json': { name: 'DynamoDB JSON', extension: 'json', hint: 'Keeps every type.' },
  json: { name: 'Plain JSON', extension: 'json', hint: LOSSY },
  jsonl: { name: 'JSON lines', extension: 'jsonl', hint: LOSSY },
  csv: {
    name: 'CSV',
    extension: 'csv',
    hint: 'For spreadsheets. Maps, lists and sets become text. Text that looks like a formula, number or date gets an apostrophe in front, which an import removes.',
  },
  ion: { name: 'Ion', extension: 'ion', hint: 'Keeps every type.' },
};
const OPTIONS = Object.entries(FORMATS).map(([id, { name }]) => [id as Format, name] as const);
/** The browser has begun to save the file by then. */
const DOWNLOAD_START_MS = 60_000;

/** Saves all items of a Scan or a Query as a file. */
export function ExportForm(props: { table: TableDescription; request(): Request }) {
  const { table } = props;
  const [format, setFormat] = useState<Format>('dynamodb-json');
  const job = useJob('export', async (signal, onCount) => {
    const items = () => allItems(props.request(), signal, onCount);
    const columns = format === 'csv' ? await namesIn(items(), keyNamesOf(table)) : [];
    const chunks =
      format === 'csv'
        ? writeItems(within(columns, items()), { format, columns })
        : writeItems(items(), { format });
    // The browser may keep a blob on its disk, which it cannot do with an array.
    const parts: Blob[] = [];
    for await (const chunk of chunks) parts.push(new Blob([chunk as Uint8Array<ArrayBuffer>]));
    await checkSameTable(table, signal);
    download(new Blob(parts), `${table.TableName}.${FORMATS[format].extension}`);
  });
  return (
    <>
      <div class="export-row">
        <SelectField
          label="Format"
          hint={FORMATS[format].hint}
          options={OPTIONS}
          value={format}
          onChange={setFormat}
        />
        <div class="row">
          <Button icon="download" busy={job.isBusy} onClick={job.run}>
            Download
          </Button>
          {job.isBusy && <Button onClick={job.stop}>Stop</Button>}
          {job.isBusy && <span class="field-hint">{counted(job.count, 'item')} read</span>}
        </div>
      </div>
      <ErrorNotice error={job.error} />
      {job.outcome === 'done' && (
        <Notice tone="good">Exported {counted(job.count, 'item')}.</Notice>
      )}
    </>
  );
}

async function* allItems(request: Request, signal: AbortSignal, onCount: (count: number) => void) {
  let count = 0;
  for (let next: object | undefined = {}; next; ) {
    const page: PageOfItems = await readPage(request, next, { signal, isPatient: true });
    yield* page.items;
    count += page.items.length;
    onCount(count);
    next = page.next;
  }
}

/** The header of a CSV file needs all names, so the items are read twice. */
async function namesIn(items: AsyncIterable<Item>, first: readonly string[]): Promise<string[]> {
  const names = new Set(first);
  for await (const item of items) for (const name of item.keys()) names.add(name);
  return [...names];
}

/** Throws if an item has got an attribute for which the file has no column. */
async function* within(columns: readonly string[], items: AsyncIterable<Item>) {
  const known = new Set(columns);
  for await (const item of items) {
    const name = [...item.keys()].find((one) => !known.has(one));
    if (name !== undefined) {
      throw new Error(
        `The attribute ${name} appeared during the export, and the file has no column for it. Download it again, or choose another format.`,
      );
    }
    yield item;
  }
}

function download(blob: Blob, name: string): void {
  const url = URL.createObjectURL(blob);
  Object.assign(document.createElement('a'), { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), DOWNLOAD_START_MS);
}

import { buffer } from 'node:stream/consumers';
import { markedEncoding } from '../../base/bytes/index.ts';
import { type Item, sizeOfItem } from '../../state/item/index.ts';
import {
  type ApiClient,
  errorSummary,
  isRead,
  isRefusal,
  isTransient,
} from '../../tools/client/index.ts';
import { type Members, writeItems } from '../../tools/formats/index.ts';
import { itemOf } from '../../tools/transfer/index.ts';
import { Failure } from '../output/fail.ts';
import { printData, printPage } from '../output/print.ts';
import { pluralized } from '../output/progress.ts';
import { type ClusterFlags, INTERRUPTED, Session } from '../transfer/session.ts';
import type { ManyItemsFlags } from './change-many.ts';
import { gridOf } from './grid.ts';

/** A longer result is printed as several grids, so that memory does not grow with it. */
const GRID_ROWS_MAX = 1_000;
const GRID_BYTES_MAX = 8 * 1024 * 1024;
/** Items with different attributes leave most cells empty, and those are padded. */
const GRID_CELLS_MAX = 100_000;
const LACKS_KEY = /does not contain a mandatory equality on all key attributes/;

interface SqlFlags extends ClusterFlags, ManyItemsFlags {
  readonly consistent?: boolean;
  readonly format: 'grid' | 'jsonl' | 'dynamodb-json';
}

/** `flotilla sql`. Only items, and the result of a statement for many items, go to standard output. */
export async function sql(given: string, flags: SqlFlags): Promise<void> {
  const Statement = (given === '-' ? await statementIn(process.stdin) : given).trim();
  const input = {
    Statement,
    Parameters: flags.values?.length ? flags.values : undefined,
    ConsistentRead: flags.consistent,
  };
  const format = flags.json ? 'jsonl' : flags.format;
  const isSelect = isRead('ExecuteStatement', JSON.stringify(input));
  let mayHaveWritten = false;
  const runAsItIs = async (api: ApiClient, session: Session) => {
    session.stop.signal.throwIfAborted();
    mayHaveWritten = !isSelect;
    let count = 0;
    let rows: Item[] = [];
    let bytes = 0;
    const columns = new Set<string>();
    const printGrid = async () => {
      printPage(`${count > rows.length ? '\n' : ''}${gridOf(rows)}`);
      // The next page waits for the reader.
      await printData('');
      [rows, bytes] = [[], 0];
      columns.clear();
    };
    for await (const items of pagesOf(api, input, flags, session)) {
      if (format !== 'grid')
        for await (const chunk of writeItems(items, { format })) await printData(chunk);
      else
        for (const item of items) {
          count++;
          rows.push(item);
          bytes += sizeOfItem(item);
          for (const name of item.keys()) columns.add(name);
          const isFull =
            rows.length === GRID_ROWS_MAX ||
            bytes > GRID_BYTES_MAX ||
            rows.length * columns.size > GRID_CELLS_MAX;
          if (isFull) await printGrid();
        }
    }
    if (rows.length > 0) await printGrid();
    if (format === 'grid')
      session.notice(count > 0 || isSelect ? pluralized(count, 'item') : 'done');
  };
  // The API decides what a whole key is, so that such a statement needs no further request or right.
  const work = (api: ApiClient, session: Session) =>
    runAsItIs(api, session).catch(async (error: unknown) => {
      if (!isRefusal(error, 'Validation') || !LACKS_KEY.test(errorSummary(error))) throw error;
      mayHaveWritten = false;
      const { changeMany } = await import('./change-many.ts');
      await changeMany(api, session, Statement, flags, format !== 'grid');
    });
  await Session.onCluster(flags, work, (error) => {
    const isOpen = mayHaveWritten && (error === INTERRUPTED || isTransient(error));
    const reason = errorSummary(error);
    if (isOpen) return `${reason}; the write may or may not have taken effect`;
    // Like DynamoDB, the cluster does not say which character it cannot read.
    return reason.trimEnd().endsWith("can't be processed:")
      ? reason.trimEnd() + strayIn(Statement)
      : reason;
  });
}

/** Names the first character outside quotes and comments that is not ASCII, such as a no-break space or a curly quote from a web page. */
function strayIn(statement: string): string {
  const bare = statement.replaceAll(/'[^']*'|"[^"]*"|--.*|\/\*[\s\S]*?\*\//g, '');
  const [stray] = /[^\t-\r -~]/u.exec(bare) ?? [];
  const code = stray?.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0');
  return stray ? ` it has the character "${stray}" (U+${code}) outside straight quotes` : '';
}

/** A page may be empty and still have a successor. `Limit` is not sent, since it counts the items that are read, and not those that match. */
async function* pagesOf(
  api: ApiClient,
  input: object,
  { limit = Number.POSITIVE_INFINITY }: SqlFlags,
  session: Session,
): AsyncGenerator<Item[]> {
  type Page = { readonly Items?: readonly Members[]; readonly NextToken?: string };
  let left = limit;
  let NextToken: string | undefined;
  do {
    session.stop.signal.throwIfAborted();
    const page: Page = await api
      .call<Page>('ExecuteStatement', { ...input, NextToken })
      .catch((error: unknown) => {
        // A token holds only for the table that has given it.
        if (!NextToken || !isRefusal(error, 'Validation', 'ResourceNotFound')) throw error;
        throw new Error(
          `the result is incomplete, since the table may have been deleted or replaced: ${errorSummary(error)}`,
        );
      });
    const items = page.Items ?? [];
    NextToken = page.NextToken;
    yield items.slice(0, left).map(itemOf);
    left -= items.length;
  } while (NextToken && left > 0);
  if (left < 0 || NextToken) session.notice(`stopped at --limit ${limit}; there may be more items`);
}

async function statementIn(input: NodeJS.ReadableStream): Promise<string> {
  const bytes = await buffer(input);
  try {
    return new TextDecoder(markedEncoding(bytes), { fatal: true }).decode(bytes);
  } catch {
    throw new Failure(
      'the statement is not in UTF-8, or in UTF-16 with a byte order mark: save it as UTF-8',
    );
  }
}

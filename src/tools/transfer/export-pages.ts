import { ApiRefusal, errorSummary, isRefusal, isTransient } from '../client/index.ts';
import type { Members } from '../formats/index.ts';
import { liveRecoveryDays } from '../tables/index.ts';
import { changePages, type Selection, Unsupported } from './changes.ts';
import { pagesOf, startOfScan } from './reading.ts';
import { Table, TableReplaced } from './table.ts';

/** What an export reads. With `from`, the records are those of an incremental export. Otherwise they are items. */
export interface Choice extends Selection {
  /** The directory of a feed. */
  readonly feed?: string | undefined;
  /** Whether the user has named a time or a feed, for which a scan cannot stand in. */
  readonly needsArchive: boolean;
  /** Whether to scan even a table that has an archive. */
  readonly scan?: boolean | undefined;
  /** Whether to scan with eventual consistency, which needs no leader, and waits for no transaction. */
  readonly eventual?: boolean | undefined;
  readonly segments: number;
  readonly notice: (message: string) => void;
}

interface Page {
  readonly records: readonly Members[];
  /** The pages of a scan have no instant. */
  readonly to?: number;
}

/** The pages of an export. They come from the table's archive if it has one that the caller can read (M8), and otherwise from a scan. */
export async function* pagesToExport(table: Table, choice: Choice): AsyncGenerator<Page> {
  const { needsArchive, scan, eventual, notice } = choice;
  if (needsArchive) return yield* archivedPages(table, choice);
  if (scan || eventual || !(await mayHaveRecovery(table)))
    return yield* scannedPages(table, choice);
  let hasBegun = false;
  try {
    for await (const page of archivedPages(table, choice)) {
      hasBegun = true;
      yield page;
    }
  } catch (error) {
    if (error instanceof TableReplaced || isRefusal(error, 'Validation')) throw error;
    const isOff = isRefusal(error, 'PointInTimeRecoveryUnavailable');
    if (hasBegun || !(isOff || isRefusal(error, 'AccessDenied') || error instanceof Unsupported))
      throw new Error(`${errorSummary(error)}; --scan exports without the archive`, {
        cause: error,
      });
    if (!isOff) notice(`this export is a Scan, and not of one instant: ${errorSummary(error)}`);
    yield* scannedPages(table, choice);
  }
}

/** A key that may not ask for the setting may still be allowed to export. Other endpoints may not know the operation. */
async function mayHaveRecovery({ client, name }: Table): Promise<boolean> {
  try {
    return (await liveRecoveryDays(client, name)) > 0;
  } catch (error) {
    if (!(error instanceof ApiRefusal) || isTransient(error)) throw error;
    return isRefusal(error, 'AccessDenied');
  }
}

/** The cluster makes the next page while the caller works on the present one. */
async function* archivedPages(table: Table, choice: Choice): AsyncGenerator<Page> {
  const request = { ...choice, filtersEachImage: choice.feed !== undefined };
  const pages = changePages<Members>(table, request, choice.notice);
  for (let page = await pages.next(); !page.done; ) {
    const next = pages.next();
    // An error is thrown when it is the turn of its page.
    next.catch(() => {});
    const { records, to } = page.value;
    const areItems = choice.from === undefined;
    yield { to, records: areItems ? records.map(({ Item }) => Item as Members) : records };
    page = await next;
  }
}

async function* scannedPages(table: Table, choice: Choice): AsyncGenerator<Page> {
  const { segments, eventual, filter, notice } = choice;
  // Without a majority no table is described, and an eventual export does not wait for that.
  let first: Table | undefined;
  if (eventual)
    Table.describe(table.client.once(), table.name).then(
      (found) => {
        first = found;
      },
      () => {},
    );
  const queries = filter?.['KeyConditionExpression'] ? [['Query', {}] as const] : undefined;
  const [cursors, input] = [
    startOfScan(queries ? 1 : segments),
    { ...filter, ConsistentRead: !eventual },
  ];
  for await (const { items } of pagesOf(table, cursors, input, undefined, queries))
    yield { records: items };
  await first?.checkSame().catch((error: unknown) => {
    if (!isTransient(error)) throw error;
    notice(`the cluster cannot say whether ${table.name} is still the same table`);
  });
}

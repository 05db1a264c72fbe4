import { performance } from '../../platform/timers/index.ts';
import { isRefusal, pause } from '../client/index.ts';
import type { Members } from '../formats/index.ts';
import type { Table } from './table.ts';

const POLL_MS = 250;
/** A wait for the archive is mentioned after this time. */
const NOTICE_MS = 2_000;

/** From one time to just before another, in milliseconds since the Unix epoch. Without `to`, it ends at the cluster's present. */
export interface Period {
  readonly from: number;
  readonly to: number | undefined;
  /** A `FilterSpecification`. */
  readonly filter?: Members | undefined;
}

/** A line of an incremental export, in the JSON of the API. */
export type ChangeRecord = {
  readonly Metadata: Members;
  readonly Keys: Members;
  readonly OldImage?: Members;
  readonly NewImage?: Members;
};

interface Output {
  readonly ExportToTime: number;
  readonly Records?: readonly ChangeRecord[];
  readonly NextToken?: string;
}

/**
 * The items that differ between two times, from the table's archive. It waits until the archive has reached the end of the period. Each
 * page has that end as `to`, and the start of the next page as `next`.
 */
export async function* changePages(
  table: Table,
  { from, to, filter: FilterSpecification }: Period,
  notice: (message: string) => void,
  start?: string,
) {
  const { stopping, waitMsMax = Number.POSITIVE_INFINITY } = table.client.retries;
  let input = { ExportFromTime: from / 1000, ExportToTime: to && to / 1000, NextToken: start };
  let [answeredAt, hasNoticed] = [performance.now(), false];
  for (;;) {
    stopping?.throwIfAborted();
    const { ExportToTime, Records, NextToken } = await ownCall<Output>(table, 'ListChanges', {
      ...input,
      FilterSpecification,
    });
    input = { ...input, ExportToTime };
    await (Records && NextToken === undefined ? table.checkSame() : table.checkSameIfDue());
    if (Records) {
      yield { records: Records, to: 1000 * ExportToTime, next: NextToken };
      if (NextToken === undefined) return;
      [input, answeredAt] = [{ ...input, NextToken }, performance.now()];
      continue;
    }
    const waitedMs = performance.now() - answeredAt;
    if (waitedMs > waitMsMax)
      throw new Error('the archive does not reach the end of the period: flotilla doctor says why');
    if (waitedMs > NOTICE_MS && !hasNoticed) notice('waiting for the last changes to be archived');
    hasNoticed ||= waitedMs > NOTICE_MS;
    await pause(POLL_MS, stopping);
  }
}

/** Calls an operation that only Flotilla has. */
export function ownCall<Output>(table: Table, name: string, input: object): Promise<Output> {
  return table
    .call<Output>(`Flotilla${name}`, input, 'TransactionConflict')
    .catch((error: unknown) => {
      if (!isRefusal(error, 'UnknownOperation')) throw error;
      throw new Error('this needs a cluster of Flotilla 0.8.0 or later');
    });
}

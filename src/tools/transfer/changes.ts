import { performance } from '../../platform/timers/index.ts';
import { type ApiRefusal, isRefusal, pause } from '../client/index.ts';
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

/** Without `from`, it asks for the items as they were just before `to`, and each record has only an `Item`. */
export interface Selection {
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  readonly filter?: Members | undefined;
  /** Whether an item that stops meeting the filter is reported as deleted. */
  readonly filtersEachImage?: boolean;
}

/** The endpoint is not Flotilla, or its release is too old. */
export class Unsupported extends Error {}

interface Output<Line> {
  readonly ExportToTime?: number;
  readonly Records?: readonly Line[];
  readonly NextToken?: string;
}

/**
 * The items that differ between two times, from the table's archive. It waits until the archive has reached the end of the period. Each
 * page has that end as `to`, and the start of the next page as `next`.
 */
export async function* changePages<Line = ChangeRecord>(
  table: Table,
  { from, to, filter: FilterSpecification, filtersEachImage: FilterEachImage }: Selection,
  notice: (message: string) => void,
  start?: string,
) {
  const { stopping, waitMsMax = Number.POSITIVE_INFINITY } = table.client.retries;
  let input = {
    ExportFromTime: from && from / 1000,
    ExportToTime: to && to / 1000,
    NextToken: start,
  };
  let [answeredAt, hasNoticed] = [performance.now(), false];
  for (;;) {
    stopping?.throwIfAborted();
    const whole = { ...input, FilterSpecification, FilterEachImage };
    const output = await ownCall<Output<Line>>(table, 'ListChanges', whole).catch(
      (error: unknown): Output<Line> => {
        if (from !== undefined) throw error;
        const { reason = '' } = error as Partial<ApiRefusal>;
        // Recovery has just been switched on.
        if (reason.includes('is still being prepared')) return {};
        if (!(error instanceof Unsupported || /exportFromTime/i.test(reason))) throw error;
        throw new Unsupported('one instant needs a cluster of Flotilla at level 12 (0.10.0)');
      },
    );
    const { ExportToTime = input.ExportToTime, Records, NextToken } = output;
    input = { ...input, ExportToTime };
    await (Records && NextToken === undefined ? table.checkSame() : table.checkSameIfDue());
    if (Records && ExportToTime !== undefined) {
      yield { records: Records, to: 1000 * ExportToTime, next: NextToken };
      if (NextToken === undefined) return;
      [input, answeredAt] = [{ ...input, NextToken }, performance.now()];
      continue;
    }
    const waitedMs = performance.now() - answeredAt;
    if (waitedMs > waitMsMax)
      throw new Error('the archive does not reach the time yet: flotilla doctor says why');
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
      throw new Unsupported('this needs a cluster of Flotilla 0.8.0 or later');
    });
}

import type {
  Differences,
  ListedIndex,
  SliceOutcome,
  SliceRequest,
} from '../../cluster/service/index.ts';
import { type Finding, ok, problem, skipped, unknown, warning } from './finding.ts';

/** Has a node compare one slice. `after` is in hex. */
export type CompareSlice = (
  request: Omit<SliceRequest, 'after'> & { readonly after: string | undefined },
) => Promise<SliceOutcome>;

const ADVICE_FOR_GLOBAL =
  'Delete the index and create it again. Please report this, unless nodes were forgotten or restored.';
const ADVICE_FOR_LOCAL = 'Copy the items to a new table with this index, and please report this.';

interface Pass extends Differences {
  read: number;
  unfit: number;
  unfitReason: string | undefined;
  /** The outcome of the last slice. */
  readonly end: SliceOutcome;
}

/** Compares about `limit` items with the index, and as many entries with the table. */
export async function checkIndex(
  index: ListedIndex,
  compare: CompareSlice,
  limit: number,
): Promise<Finding> {
  const name = `${index.table}/${index.index}`;
  const items = await pass(index, 'items', compare, limit);
  const entries = await pass(index, 'entries', compare, limit);
  // Both passes meet an outdated entry.
  const outdated = Math.max(items.outdated, entries.outdated);
  const read = `${items.read} items and ${entries.read} entries`;
  if (items.missing + entries.extra + outdated > 0) {
    return problem(
      `${name} differs from its table: ${items.missing} missing, ${entries.extra} extra and ${outdated} outdated in ${read}`,
      index.isGlobal ? ADVICE_FOR_GLOBAL : ADVICE_FOR_LOCAL,
    );
  }
  let isWhole = true;
  for (const { end } of [entries, items]) {
    if (end.kind === 'no-index') return skipped(`${name} was deleted meanwhile`);
    if (end.kind === 'unavailable') {
      return problem(
        `${name} could not be read: ${end.reason}`,
        'Try again when all groups answer.',
      );
    }
    isWhole &&= end.next === undefined;
  }
  const undecided = items.undecided + entries.undecided;
  if (undecided > 0) {
    return {
      ...unknown(`${name} is behind, so that ${undecided} entries could not be judged`),
      advice: 'Try again when it has caught up: see the metric flotilla_index_lag_seconds.',
    };
  }
  if (items.unfit > 0) {
    return warning(
      `${name} leaves out ${items.unfit} of ${items.read} items, since they do not fit its key: ${items.unfitReason}`,
      'Queries of the index do not find them. Correct these items, or create the index again with the types that they have.',
    );
  }
  return ok(
    `${name} agrees with its table in ${isWhole ? `all ${read}` : `the first ${read}; --all-items compares all`}`,
  );
}

async function pass(
  { table, index }: ListedIndex,
  side: SliceRequest['side'],
  compare: CompareSlice,
  limit: number,
): Promise<Pass> {
  const sums = { read: 0, missing: 0, extra: 0, outdated: 0, undecided: 0, unfit: 0 };
  let unfitReason: string | undefined;
  for (let after: string | undefined; ; ) {
    const end = await compare({ table, index, side, after });
    if (end.kind !== 'compared') return { ...sums, unfitReason, end };
    for (const name of Object.keys(sums) as (keyof typeof sums)[]) sums[name] += end[name] ?? 0;
    unfitReason ??= end.unfitReason;
    after = end.next;
    if (after === undefined || sums.read >= limit) return { ...sums, unfitReason, end };
  }
}

import { type Query, withPrefetch } from '../../state/store/index.ts';
import type { JobRunner } from './job-runner.ts';
import type { LedGroup } from './local-node.ts';

/** A slice only reads, and so costs less than the 256 KiB that it may have. */
const SLICE_COST_BYTES = 32 * 1024;

/** Runs a long query within the node's budget. Resolves with undefined if the replica is closed meanwhile. */
export async function pacedQuery<Result>(
  group: LedGroup,
  runner: JobRunner,
  query: Query<Result | 'more'>,
): Promise<Result | undefined> {
  const oneSlice = withPrefetch(query.ahead, (...on) => ({ outcome: query(...on) }));
  for (;;) {
    const slice = await group.inSlices(oneSlice);
    if (slice?.outcome !== 'more') return slice?.outcome;
    await runner.spend('bulk', SLICE_COST_BYTES);
  }
}

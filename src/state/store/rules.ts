import { hasRule } from '../rules/index.ts';
import type { GroupState } from './group-state.ts';

/**
 * From level 2 on, a group looks for other shards in the range of a shard that comes or goes, and has a copy with wrong contents made again
 * (K6).
 */
export function checksOverlaps({ level }: GroupState): boolean {
  return hasRule(level, 'overlap-checks');
}

/**
 * From level 2 on, a replica stops at the entry that takes more out of a shard than was counted (V7). The level 1 build continues until it
 * encodes the shard's record for a digest or a flush, and the count may be right again by then.
 */
export function checksCounts({ level }: GroupState): boolean {
  return hasRule(level, 'count-checks');
}

/**
 * From level 2 on, a step of a split ends after this many bytes. The leader chooses the number of its keys by the mean size of the items, and
 * some may be much larger (E9).
 */
export function splitStepBytes({ level }: GroupState): number {
  return hasRule(level, 'bounded-splits') ? 512 * 1024 : Number.POSITIVE_INFINITY;
}

// The phrases of events. Each has a bounded length, however large the cluster is.

import type { GroupId } from '../../../state/controller/index.ts';

/** A line names at most this many groups, nodes or shards. */
export const NAMED_MAX = 10;

export function secondsText(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

export function boundedList(things: readonly (string | number)[], separator = ', '): string {
  const more = things.length - NAMED_MAX;
  return things.slice(0, NAMED_MAX).join(separator) + (more > 0 ? ` and ${more} more` : '');
}

export function groupsText(groups: readonly GroupId[]): string {
  return `${groups.length === 1 ? 'group' : 'groups'} ${boundedList(groups)}`;
}

/** The fields of a line about these groups. */
export function groupFields(groups: readonly GroupId[]) {
  return { groups: groups.slice(0, NAMED_MAX), count: groups.length };
}

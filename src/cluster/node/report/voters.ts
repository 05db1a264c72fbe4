import { derived, grouped } from '../../../base/collections/index.ts';
import type { ClusterStatus } from './cluster-status.ts';

type Group = ClusterStatus['groups'][number];

/** The nodes whose replicas should vote and cannot, in the order of their names. */
export function missingVoters({ voters, lag, quarantined }: Group): readonly string[] {
  return voters
    .filter((node) => typeof lag[node] !== 'number' || Object.hasOwn(quarantined, node))
    .toSorted();
}

/** The groups of which each node has a replica, or is to have one. */
export const groupsByNode = derived((groups: readonly Group[]) =>
  grouped(
    groups.flatMap((group) => {
      const { lag, learners, leader } = group;
      const nodes = new Set([...Object.keys(lag), ...learners, ...(leader ? [leader] : [])]);
      return Array.from(nodes, (node) => [node, group] as const);
    }),
  ),
);

export function hasMajority(group: Group): boolean {
  return 2 * missingVoters(group).length < group.voters.length;
}

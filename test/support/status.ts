import type { ClusterStatus } from '../../src/cluster/node/index.ts';

/** Whether every group has three voters that count, so that any node may fail. */
export function isWhole({ groups }: ClusterStatus): boolean {
  return groups.every(
    ({ leader, voters, learners, changing, lag, quarantined }) =>
      leader !== '' &&
      !changing &&
      learners.length === 0 &&
      voters.filter((node) => lag[node] !== null && !quarantined[node]).length === 3,
  );
}

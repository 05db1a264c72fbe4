import type { DrawnOptions } from '../../src/sim/index.ts';

/** Worlds in which the level rises while shards move, split and merge, and while streams are read and backups are made. */
export const UPGRADING = {
  beginsOld: true,
  isUpgradedMidway: true,
  faults: ['move-shard', 'split-shard', 'kill-leaders', 'power'],
  streams: 'from-the-start',
  storeMoods: ['slow'],
  hasTransfers: false,
  hasLargeItems: false,
  endsInDisaster: false,
  clients: 4,
  operationsPerSecond: 10,
  transactionsPerSecond: 1,
  tablesPerSecond: 0,
} as const satisfies Partial<DrawnOptions>;

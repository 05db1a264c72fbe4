import { expect, test } from 'vitest';
import { DAMAGE, DISK_FAULTS } from '../../src/sim/faults/disk-faults.ts';
import { HOST_FAULTS } from '../../src/sim/faults/host-faults.ts';
import { MEMBER_FAULTS } from '../../src/sim/faults/member-faults.ts';
import { NETWORK_FAULTS } from '../../src/sim/faults/network-faults.ts';
import { PROCESS_FAULTS } from '../../src/sim/faults/process-faults.ts';
import { UNEQUAL_DISKS } from '../../src/sim/faults/unequal-disks.ts';
import { FAULTS } from '../../src/sim/index.ts';
import { describeFaults } from './one-fault.ts';

describeFaults('networks that fail', NETWORK_FAULTS);
describeFaults('hosts that fail', HOST_FAULTS, {
  'kill-host': {
    with: ['join-node'],
    drawn: {
      processes: [2, 2, 2],
      replaceAfterMs: 2_000,
      operationsPerSecond: 10,
      transactionsPerSecond: 1,
      storeMoods: undefined,
      hasLargeItems: false,
      endsInDisaster: false,
    },
  },
});
describeFaults('replicas, shards and nodes that come and go', MEMBER_FAULTS, {
  'move-replica': { nodes: 5 },
  'cut-at-change': { nodes: 5 },
  'drain-at-change': { nodes: 5, seed: 12 },
  'stop-at-change': { nodes: 5, seed: 12 },
  'drain-node': { nodes: 5 },
  'undrain-node': { nodes: 5 },
  // An operator splits nothing if shards that split by themselves are many already.
  'split-shard': { drawn: { splitBytes: 1_000_000, splitPerSecond: 1_000 } },
});

test('every fault is here or in machine-faults.sim.test.ts', () => {
  const here = { ...NETWORK_FAULTS, ...HOST_FAULTS, ...MEMBER_FAULTS };
  const there = { ...PROCESS_FAULTS, ...DISK_FAULTS, ...DAMAGE, ...UNEQUAL_DISKS };
  expect(new Set(Object.keys({ ...here, ...there }))).toEqual(new Set(FAULTS));
});

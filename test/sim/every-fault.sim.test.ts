import { expect, test } from 'vitest';
import { nodeHost } from '../../src/platform/system/index.ts';
import { type DrawnOptions, FAULTS, type FaultKind, runWorld } from '../../src/sim/index.ts';
import { cases } from '../tiers.ts';

/** Faults that do not prevent each other, and the conditions under which they can occur. */
interface Group {
  readonly faults: readonly FaultKind[];
  readonly seed?: number;
  readonly nodes?: number;
  readonly minutes?: number;
  readonly drawn?: Partial<DrawnOptions>;
}

/** A world can have only one of these. Each is the base of a group that takes some of the faults without conditions. */
const DAMAGE: readonly FaultKind[] = [
  'damage-log',
  'zero-log',
  'cut-log',
  'lose-whole-log',
  'lose-engine',
  'lose-log',
  'misdirect',
  'damage-engine',
  'wipe',
];

const WITH_CONDITIONS: readonly Group[] = [
  // The world needs a time between two changes of addresses in which requests are answered.
  { faults: ['upgrade', 'readdress', 'tail', 'loop-stall'], drawn: { beginsOld: true } },
  // A suspension lasts until all others have forgotten the requests of the machine.
  { faults: ['suspend'], seed: 3, minutes: 5 },
  // Both need all other nodes to be running.
  { faults: ['restore', 'double', 'clock-jump'], minutes: 1 },
  { faults: ['remove-directory', 'kill'] },
  // A compaction is refused while another node is down.
  { faults: ['compact'] },
  // There must be an index with entries.
  { faults: ['split-key'] },
  // A leader reads its log only for a follower that is behind.
  {
    faults: ['misread', 'partition', 'pause'],
    drawn: { buggify: ['group: keep nothing in memory'] },
  },
  { faults: ['move-replica', 'damage-snapshot', 'cut-at-change', 'stop-at-change'], nodes: 5 },
  // Only two of five nodes can be drained, so that each of these faults may prevent the others.
  { faults: ['drain-at-change', 'slow-link'], nodes: 5 },
  { faults: ['drain-node', 'slow-processor'], nodes: 5 },
  { faults: ['undrain-node', 'lose-node', 'change-replicas'], nodes: 5 },
  {
    faults: ['split-shard', 'merge-shards', 'move-shard', 'leave-and-join', 'small-disk'],
    // An operator splits nothing if the shards that split by themselves are many already.
    drawn: {
      splitBytes: 1_000_000,
      splitPerSecond: 1_000,
      streams: 'from-the-start',
      journalBytesMin: 8_000,
    },
  },
  {
    faults: ['kill-host', 'join-node'],
    drawn: {
      processes: [2, 2, 2],
      replaceAfterMs: 2_000,
      operationsPerSecond: 10,
      transactionsPerSecond: 1,
      storeMoods: undefined,
      endsInDisaster: false,
    },
  },
];

const PLACED = new Set([...DAMAGE, ...WITH_CONDITIONS.flatMap(({ faults }) => faults)]);
/** A new fault is among these unless it is named above. */
const OTHERS = FAULTS.filter((kind) => !PLACED.has(kind));
const GROUPS = cases<Group>(
  DAMAGE.map((kind, i) => ({
    faults: [kind, ...OTHERS.filter((_, k) => k % DAMAGE.length === i)],
  })),
  WITH_CONDITIONS,
);

test.each(GROUPS.map((group) => [group.faults.join(', '), group] as const))(
  '[R2] [D1] [S3] [Q3] a simulated world survives %s',
  async (_, { faults, seed = 11, nodes = 3, minutes = 0.4, drawn }) => {
    const { outcome, wrong, occurred } = await runWorld({
      seed,
      nodes,
      minutes,
      host: nodeHost(),
      faults,
      awaitsEachFault: true,
      drawn: {
        hasTransfers: false,
        hasLargeItems: false,
        beginsOld: false,
        steadyWriters: 0,
        attemptDelayMs: 0,
        ...drawn,
        faults,
      },
    });
    expect(wrong).toEqual([]);
    expect(outcome).toBe('clean');
    expect(faults.filter((kind) => !occurred.has(`fault: ${kind}`))).toEqual([]);
  },
);

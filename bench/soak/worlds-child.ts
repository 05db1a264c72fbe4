/** Runs simulated worlds. Each line of the input has a seed, a number of nodes and perhaps the word `outside`, and each result is a line of JSON. */

import '../../test/nightly/record-calls.ts';
import { createInterface } from 'node:readline';
import type { DrawnOptions, Outcome } from '../../src/sim/index.ts';
import { SimRandom } from '../../src/sim/random.ts';
import { SimBuggify } from '../../src/sim/run/buggify.ts';
import { drawBackups } from '../../src/sim/run/drawn.ts';
import { BULK, ONLY_BULK } from '../../test/support/bulk.ts';
import type { ReleasedLevel } from '../../test/support/released.ts';
import { releasedSoftware } from '../../test/support/released-software.ts';
import { TRANSACTING } from '../../test/support/transacting.ts';
import { UPGRADING } from '../../test/support/upgrading.ts';
import { built } from '../harness/built.ts';

/** What all worlds of a process have in common. It is the only argument, as JSON. */
export interface WorldKind {
  readonly minutes: number;
  readonly transactions: boolean;
  readonly large: boolean;
  readonly bulk: boolean;
  readonly workers: boolean;
  readonly deletions: boolean;
  readonly archives: boolean;
  readonly dividesKeys: boolean;
  readonly five: boolean;
  readonly emptied: boolean;
  readonly trusting: boolean;
  /** The rare events that all worlds have, besides those of their seeds. */
  readonly sites: DrawnOptions['buggify'];
  readonly midway: boolean;
  readonly regions: boolean;
  /** The released build with which the worlds begin. */
  readonly released: ReleasedLevel | undefined;
  /** The released build that runs in the place of the present one. */
  readonly build: ReleasedLevel | undefined;
}

export interface WorldResult {
  readonly seed: number;
  readonly nodes: number;
  readonly outcome: Outcome;
  readonly wrong: readonly string[];
  readonly simulatedMs: number;
  readonly trace: string;
  readonly occurred: readonly (readonly [string, number])[];
}

/** Tables and indexes are deleted and created again beside transactions. The other clients are few here, too. */
const DELETIONS = {
  tablesPerSecond: 0.3,
  indexesPerSecond: 0.2,
  transactionsPerSecond: 2,
  operationsPerSecond: 10,
  bulkPerSecond: 0.5,
  hasLargeItems: false,
  steadyWriters: 0,
  searchesPerSecond: 0,
  expiringPerSecond: 0,
  beginsOld: false,
} as const satisfies Partial<DrawnOptions>;

/** The operator's stops depend on faults and members, so that few clients are enough. */
const TRUSTING = {
  trustedStops: 3,
  operationsPerSecond: 10,
  transactionsPerSecond: 0.2,
  bulkPerSecond: 0,
  streams: 'none',
  storeMoods: undefined,
  hasLargeItems: false,
  dividesKeys: false,
  steadyWriters: 0,
  searchesPerSecond: 0,
  expiringPerSecond: 0,
  attemptDelayMs: 0,
  beginsOld: false,
  endsInDisaster: false,
} as const satisfies Partial<DrawnOptions>;

// Ctrl-C in a terminal reaches this process, too. The process that asks for worlds decides when this one ends; if it is gone, writing to
// stdout fails.
process.on('SIGINT', () => {});
process.stdout.on('error', () => process.exit(1));

const { nodeHost, runWorld, runOutsideWorld, runRegionWorld, PRESENT } = await built();
const kind = JSON.parse(process.argv[2] ?? '') as WorldKind;
const { minutes, transactions, large, bulk, deletions, sites, midway, regions, released, build } =
  kind;
const builds = {
  ...(released && { released: await releasedSoftware(released, PRESENT) }),
  ...(build && { software: await releasedSoftware(build, PRESENT) }),
};
const drawn = {
  ...(kind.trusting && TRUSTING),
  ...(transactions && TRANSACTING),
  ...(midway && UPGRADING),
  ...(kind.workers && ONLY_BULK),
  ...(bulk && BULK),
  ...(deletions && DELETIONS),
  ...(kind.dividesKeys && { dividesKeys: true }),
  ...(kind.five && { changesReplicas: true }),
  ...(kind.emptied && { replacesSelf: true }),
  ...(large && { hasLargeItems: true }),
  ...(released && { beginsOld: true }),
};
for await (const line of createInterface({ input: process.stdin })) {
  const [seed = 0, nodes = 3] = line.split(' ').map(Number);
  if (regions) {
    console.log(JSON.stringify(await regionWorld(seed, nodes)));
    continue;
  }
  const { released: _, ...present } = builds;
  const options = { seed, nodes, minutes, host: nodeHost(), ...present };
  const report = await (line.endsWith('outside')
    ? runOutsideWorld({ ...options, sites })
    : runWorld({
        ...options,
        ...builds,
        drawn: {
          ...drawn,
          ...hostsOf(seed),
          ...(sites.length > 0 && { ...archivesOf(seed), buggify: sitesOf(seed) }),
        },
      }));
  const { outcome, wrong, simulatedMs, trace, occurred } = report;
  const happened = [...occurred].filter(([, count]) => count > 0);
  const result: WorldResult = {
    seed,
    nodes,
    outcome,
    wrong,
    simulatedMs,
    trace,
    occurred: happened,
  };
  console.log(JSON.stringify(result));
}

function hostsOf(seed: number): Partial<DrawnOptions> {
  const isShared = kind.trusting && !released && new SimRandom(seed, 'shared hosts').once(2);
  return isShared ? { processes: [2, 1, 2] } : {};
}

/** A world that has a store keeps its moods. */
function archivesOf(seed: number): Partial<DrawnOptions> {
  const { storeMoods = BULK.storeMoods } = drawBackups(new SimRandom(seed, 'backups'));
  return kind.archives ? { storeMoods, hasTransfers: true } : {};
}

function sitesOf(seed: number): DrawnOptions['buggify'] {
  return [...new Set([...new SimBuggify(new SimRandom(seed, 'buggify')).sites, ...sites])];
}

async function regionWorld(seed: number, nodes: number): Promise<WorldResult> {
  const report = await runRegionWorld(seed, nodeHost());
  const { faults, events, writes, gaps, losses, setBacks, simulatedMs } = report;
  const occurred = Object.entries({
    ...Object.fromEntries(report.occurred),
    'writes were acknowledged': writes,
    'a journal had lost changes for a region': gaps,
    'a region was lost': losses,
    'a region was set back': setBacks,
  });
  const isClean = faults.length === 0;
  const wrong = isClean ? [] : [...faults, ...events];
  return {
    seed,
    nodes,
    outcome: isClean ? 'clean' : 'correctness',
    wrong,
    simulatedMs,
    trace: '',
    occurred,
  };
}

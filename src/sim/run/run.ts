import { checkOptionNames, type OptionNames } from '../../base/options/index.ts';
import { THRESHOLDS } from '../../state/controller/index.ts';
import { BUCKET } from '../backups/transfer-client.ts';
import { differences, miscounted, misindexed, unrewritten } from '../check/contents.ts';
import { strayEntries } from '../check/divided-keys.ts';
import { mislisted } from '../check/expiry.ts';
import { indexDifferences } from '../check/global-indexes.ts';
import { Progress } from '../check/progress.ts';
import type { Happening } from '../chronicle.ts';
import { LargeClient } from '../clients/large-client.ts';
import { increment } from '../counts.ts';
import { Disaster } from '../faults/disaster.ts';
import { DAMAGE, DISK_FAULTS } from '../faults/disk-faults.ts';
import { errorText, reportUnexpectedExits } from '../faults/exits.ts';
import { FAULTS, type FaultKind, Faults } from '../faults/faults.ts';
import { Operator } from '../faults/operator.ts';
import { TrustingOperator } from '../faults/trusting-operator.ts';
import { InvariantError } from '../invariants/raft-invariants.ts';
import { GLOBAL_INDEX, globalIndex, INDEX, Layout, TABLE, tableSpec } from '../items.ts';
import { SimRandom } from '../random.ts';
import type { Software } from '../software.ts';
import { SimStore } from '../store/sim-store.ts';
import { BOTH_IMAGES } from '../streams/stream-client.ts';
import type { Host } from '../virtual-time.ts';
import { World } from '../world.ts';
import { SimBuggify } from './buggify.ts';
import { Clients } from './clients.ts';
import { awaitConvergence, endMoves } from './convergence.ts';
import {
  type DrawnOptions,
  draw,
  drawBackups,
  drawLarge,
  drawStreams,
  drawVectorCache,
  withCompactions,
  withDividedKeys,
  withEmptiedVolumes,
  withFiveReplicas,
  withHosts,
} from './drawn.ts';
import { NoisyNeighbourCheck } from './neighbours.ts';
import { drawWorkloads } from './workloads.ts';

export interface RunOptions {
  readonly seed: number;
  readonly host: Host;
  readonly nodes: number;
  /** The simulated time with faults, in minutes. */
  readonly minutes: number;
  /** The faults that may be drawn. By default, these are all. */
  readonly faults?: readonly FaultKind[];
  /** Whether the time with faults is extended, by three minutes at most, until each drawn fault has occurred. */
  readonly awaitsEachFault?: boolean;
  /** See `WorldOptions`. */
  readonly software?: Software;
  /** The software of the nodes before an upgrade (`DrawnOptions.beginsOld`). By default, it is this build at the floor. */
  readonly released?: Software;
  /** Options that are not drawn from the seed. */
  readonly drawn?: Partial<DrawnOptions>;
  /** Called several times per simulated minute. */
  readonly onProgress?: (simulatedMs: number) => void;
  /** Called after each event. */
  readonly onEvent?: (event: SimulatedEvent) => void;
  readonly onHappening?: (happening: Happening) => void;
}

/** The options of every kind of world. */
export const SHARED_OPTIONS = {
  seed: true,
  host: true,
  nodes: true,
  minutes: true,
  awaitsEachFault: true,
  software: true,
  onProgress: true,
  onEvent: true,
  onHappening: true,
} as const;
const OPTIONS: OptionNames<RunOptions> = {
  ...SHARED_OPTIONS,
  faults: true,
  released: true,
  drawn: true,
};

export interface SimulatedEvent {
  readonly event: number;
  readonly at: number;
  readonly kind: string;
  /** The process of the event; undefined for the world itself. */
  readonly process: string | undefined;
}

/**
 * `correctness` means that a promise was broken, `liveness` that work starved or the world did not converge, and `crash` that a node or the
 * simulator failed.
 */
export type Outcome = 'clean' | 'correctness' | 'liveness' | 'crash';

export interface Report {
  readonly outcome: Outcome;
  readonly seed: number;
  readonly drawn: DrawnOptions;
  /** The faults that were found, in words. */
  readonly wrong: readonly string[];
  /** The last happenings before the end, oldest first. */
  readonly last: readonly Happening[];
  readonly events: number;
  readonly simulatedMs: number;
  /** The hash of all events in their order. */
  readonly trace: string;
  /** How often each fault, each forced rare event and each rare path occurred. */
  readonly occurred: ReadonlyMap<string, number>;
  readonly outcomes: ReadonlyMap<string, number>;
}

const FORMATION_MS_MAX = 60_000;
const UPGRADE_MS_MAX = 600_000;
const EXTENSION_MS_MAX = 180_000;
const EXTENSION_STEP_MS = 500;
const HOUR_MS = 3_600_000;
const PROGRESS_MS = 10_000;
/** Merges, new bases and the deletion of unused files all happen within a run. */
const QUICK_BACKUPS = {
  archiveMs: 700,
  backupFileBytes: 400,
  rebaseBytes: 4_000,
  rebaseMs: 3_000,
  garbageMs: 8_000,
};

/**
 * Runs one world. After a time with clients and faults, all faults end. Background work must make progress while the clients keep
 * running, and the world must converge when they stop. Then the histories of the clients are checked.
 */
export async function runWorld(options: RunOptions): Promise<Report> {
  checkOptionNames('runWorld', options, OPTIONS);
  const { seed, minutes, onProgress } = options;
  const random = new SimRandom(seed, 'options');
  const buggify = new SimBuggify(new SimRandom(seed, 'buggify'), options.drawn?.buggify);
  const { nodes, faults: kinds = FAULTS, drawn: given = {} } = options;
  const sizes = drawLarge(given, new SimRandom(seed, 'item sizes'));
  const plain = draw(nodes, kinds, given, random, buggify, {
    ...drawWorkloads(seed, { ...sizes, ...given }),
    ...sizes,
    ...drawStreams(given, new SimRandom(seed, 'streams')),
    ...drawBackups(new SimRandom(seed, 'backups')),
  });
  const hosted = withHosts(plain, options.faults, given, new SimRandom(seed, 'nodes of hosts'));
  const compacted = given.faults
    ? hosted
    : withCompactions(hosted, options.faults, new SimRandom(seed, 'compactions'));
  const asked = given.faults ?? options.faults;
  const divided = withDividedKeys(compacted, asked, new SimRandom(seed, 'divided keys'));
  const replicated = withFiveReplicas(
    divided,
    options.faults,
    given,
    new SimRandom(seed, 'replicas'),
  );
  const drawn = withEmptiedVolumes(replicated);
  const { logSegmentBytes, memtableBytes, splitBytes, splitPerSecond } = drawn;
  const { listedMax, retryBlockBytes, sliceItems, uncommittedBytesMax, entryLifeMs } = drawn;
  const isBounded = new SimRandom(seed, 'group size').once(4);
  const { groupBytes = isBounded ? Math.max(4 * splitBytes, 4_000) : THRESHOLDS.groupBytes } =
    drawn;
  const world = new World({
    ...drawn,
    seed,
    host: options.host,
    isStrict: true,
    onHappening: options.onHappening,
    buggify: buggify.ask,
    software: options.software,
    released: options.released,
    thresholds: {
      groupBytes,
      splitBytes,
      splitPerSecond,
      splitAfterMs: 3_000,
      mergeAfterMs: 15_000,
      journalBytes: drawn.journalBytes,
      journalBytesMin: drawn.journalBytesMin,
      rolloverMs: drawn.rolloverMs ?? THRESHOLDS.rolloverMs,
      ...(drawn.storeMoods && QUICK_BACKUPS),
    },
    store:
      drawn.storeMoods &&
      new SimStore(seed, new SimRandom(seed, 'buckets').once(2) ? [BUCKET] : undefined),
    limits: {
      logSegmentBytes,
      memtableBytes,
      diskReserveBytes: drawn.diskReserveBytes,
      flushPartBytes: memtableBytes >> 3,
      replica: { logBytesKept: 8 * 1024, uncommittedBytesMax, awayTicksMax: drawn.awayTicksMax },
      vectorCache: drawVectorCache(new SimRandom(seed, 'vector cache')),
      machine: {
        changes: { min: listedMax, perItem: 0 },
        retryBlockBytes,
        journalBlockBytes: drawn.journalBlockBytes,
        sliceItems,
        entryLifeMs,
      },
    },
  });
  const { time, chronicle, checks } = world;
  const large = drawn.hasLargeItems ? new LargeClient(world, seed) : undefined;
  checks.itemBytes = () => large?.itemBytes ?? 0;
  time.onEvent = (owner, kind) =>
    options.onEvent?.({ event: time.events, at: time.now, kind, process: owner?.name });
  const operator = new Operator(world, new SimRandom(seed, 'operator'), drawn);
  const disaster = new Disaster(world, new SimRandom(seed, 'disaster'), operator);
  const trust = new SimRandom(seed, 'trust');
  const { trustedStops = Number(!asked && trust.once(4)) } = drawn;
  const trusting = new TrustingOperator(world, trust);
  const wrongClock = new SimRandom(seed, 'wrong clock');
  const neighbours = large && new NoisyNeighbourCheck(world, large, seed);
  let clients: Clients | undefined;
  let faults: Faults | undefined;
  let progress: Progress | undefined;
  const wrong: string[] = [];
  let outcome: Outcome = 'clean';
  const blame = (kind: Outcome, what: string) => {
    if (outcome === 'clean') outcome = kind;
    wrong.push(what);
  };
  try {
    buggify.isOn = false;
    await world.start();
    await world.until(() => world.isReady, FORMATION_MS_MAX);
    await createTable(world, new Layout(drawn.partitionItems), drawn.streams === 'from-the-start');
    await neighbours?.play();
    buggify.isOn = true;
    clients = new Clients(world, { seed, drawn, large });
    if (drawn.expiringPerSecond && drawn.faults.includes('clock-jump') && wrongClock.once(2))
      wrongClock.pick(world.machines).wallErrorMs = wrongClock.between(-HOUR_MS, HOUR_MS);
    faults = new Faults(world, new SimRandom(seed, 'faults'), drawn.faults, operator);
    if (drawn.isUpgradedMidway) {
      await world.run(30_000 * minutes);
      operator.upgrade();
      await world.until(() => world.map?.level === world.newestLevel, UPGRADE_MS_MAX);
    }
    const parts = Math.max(1, trustedStops);
    for (let part = 0; part < parts; part++) {
      const until = time.now + ((drawn.isUpgradedMidway ? 30_000 : 60_000) * minutes) / parts;
      while (time.now < until) {
        const ms = Math.min(PROGRESS_MS, until - time.now);
        await (trustedStops > 0 ? trusting.probe(ms) : world.run(ms));
        onProgress?.(time.now);
      }
      const broken = part < trustedStops && (await faults.hold(() => trusting.stopHost()));
      if (broken) blame('correctness', broken);
    }
    const end = time.now;
    while (options.awaitsEachFault && time.now < end + EXTENSION_MS_MAX && faults.drawMissing())
      await world.run(EXTENSION_STEP_MS);
    chronicle.tell('all is healed');
    faults.heal();
    clients.heal();
    operator.rejoin();
    buggify.isOn = false;
    const answered = clients.requests.outcomes.get('answered') ?? 0;
    progress = new Progress(time, [world]);
    for (const work of await progress.overdue()) blame('liveness', work);
    const restless = await awaitConvergence(world, clients, faults, operator);
    if (restless !== undefined) blame('liveness', `long after all was healed ${restless}`);
    else {
      await world.settle(clients.readAtRest());
      await world.settle(clients.linger(), 24 * HOUR_MS);
      await endMoves(world);
    }

    if (answered === 0) blame('liveness', 'no operation was ever answered');
    blameContents(world, restless === undefined, blame);
    // A move checks its copy and repeats a wrong one, which would hide a mistake in the copying.
    const mayDiffer = drawn.faults.some((kind) => kind in DAMAGE || kind in DISK_FAULTS);
    const differed = world.allMachines
      .flatMap(({ notices }) => notices)
      .find((text) => / arrived with .*; it left with /.test(text));
    if (differed && !mayDiffer) blame('correctness', `[C3] ${differed}`);
    if (drawn.endsInDisaster && wrong.length === 0 && faults.damaged === undefined) {
      checks.end();
      buggify.isOn = true;
      const verdict = await disaster.strike();
      buggify.isOn = false;
      for (const fault of verdict.wrong) blame('correctness', fault);
      if (verdict.isRecovered) {
        const left = await awaitConvergence(world, clients, faults, operator);
        if (left !== undefined) blame('liveness', `long after nodes forget ${left}`);
        blameContents(world, left === undefined, blame);
        for (const fault of left ? [] : await disaster.afterwards()) blame('correctness', fault);
      }
    }
  } catch (error) {
    reportUnexpectedExits(world, faults, blame);
    blame(error instanceof InvariantError ? 'correctness' : 'crash', errorText(error));
  }
  // Operations that are still in progress are not in the histories, although they may have taken effect.
  if (clients?.isIdle) for (const fault of clients.faults()) blame('correctness', fault);
  if (outcome === 'clean') reportUnexpectedExits(world, faults, blame);
  return {
    outcome,
    seed,
    drawn,
    wrong,
    last: chronicle.last,
    events: world.time.events,
    simulatedMs: world.time.now,
    trace: world.trace,
    occurred: new Map([
      ...eventCounts(world, buggify, operator, faults, clients),
      ...disaster.counts,
      ...trusting.counts,
      ...(progress?.counts ?? []),
      ...(clients?.counts ?? []),
      ...(neighbours?.counts ?? []),
    ]),
    outcomes: clients?.requests.outcomes ?? new Map(),
  };
}

/** Reports replicas, counts and indexes that differ. Global indexes are compared only in a world at rest. */
function blameContents(
  world: World,
  isAtRest: boolean,
  blame: (kind: Outcome, what: string) => void,
): void {
  for (const difference of differences(world)) blame('correctness', `[S3] ${difference}`);
  for (const count of miscounted(world)) blame('correctness', `[C3] ${count}`);
  for (const entry of isAtRest ? mislisted(world) : []) blame('correctness', `[X3] ${entry}`);
  for (const shard of unrewritten(world)) blame('correctness', `[E4] ${shard}`);
  const unlike = isAtRest ? [...indexDifferences(world), ...strayEntries(world)] : [];
  for (const entry of [...misindexed(world), ...unlike]) blame('correctness', `[I7] ${entry}`);
}

async function createTable(
  world: World,
  { hasSortKey }: Layout,
  hasStream: boolean,
): Promise<void> {
  const { router } = world.machines[0] ?? {};
  if (!router) throw new Error('no node runs');
  const outcome = await world.settle(
    router.catalogue.createTable({
      ...tableSpec(TABLE),
      sortKey: hasSortKey ? { name: 'sk', type: 'N' } : undefined,
      ...(hasStream && { stream: BOTH_IMAGES }),
      ...(hasSortKey && {
        localIndexes: [
          { name: INDEX, sortKey: { name: 'n', type: 'N' }, projection: { kind: 'ALL' } },
        ],
        globalIndexes: [globalIndex(GLOBAL_INDEX)],
      }),
    }),
  );
  if (outcome.kind !== 'created') throw new Error(`create-table: ${outcome.kind}`);
  const isActive = () =>
    world.machines.every(({ node }) => node?.map.tables[0]?.status === 'ACTIVE');
  await world.until(isActive);
}

/** Rare paths, which are recognized by the notices of the nodes. */
const NOTICES: Readonly<Record<string, RegExp>> = {
  'a snapshot was installed': /caught up by a snapshot/,
  'a log ended in a torn write': /never finished/,
  'a disk was full': /no room/,
  'a disk had room again': /has room again/,
  'a replica went into quarantine': /quarantine|counts for nothing/,
  'a node left leading to others': /transferring leadership|others shall lead/,
  'a shard rolled over': /replaces shard \d+ in its stream/,
  'a small disk bounded a journal': /stream records early, since the disk/,
  'a shard was copied anew': /is copied anew/,
};

function eventCounts(
  world: World,
  buggify: SimBuggify,
  operator: Operator,
  faults: Faults | undefined,
  clients: Clients | undefined,
): Map<string, number> {
  const { checks } = world;
  const counts = new Map<string, number>();
  const add = (what: string, count: number) => increment(counts, what, count);
  for (const [kind, count] of faults?.counts ?? []) add(`fault: ${kind}`, count);
  for (const [site, count] of buggify.counts) add(`buggify: ${site}`, count);
  for (const [deed, count] of operator.counts) add(deed, count);
  for (const [operation, count] of clients?.requests.answered ?? [])
    add(`answered: ${operation}`, count);
  const { lost, tail, corrupt, reset } = world.network.counts;
  add('network: a parcel was lost', lost);
  add('network: a parcel took long', tail);
  add('network: a bit was wrong', corrupt);
  add('network: a connection was reset', reset);
  add('a replica in quarantine began anew', checks.renewals);
  add('raft: elections', checks.elections);
  add('raft: conflicts', checks.conflicts);
  add('raft: entries committed', checks.committed);
  add('shards: came to another group', checks.resharding.moves);
  add('shards: split', checks.resharding.splits);
  add('shards: merged', checks.resharding.merges);
  for (const [type, count] of checks.messages) add(`raft: ${type}`, count);
  for (const { notices, exits, starts } of world.allMachines) {
    add('processes started', starts);
    add('processes that ended by themselves', exits.length);
    for (const notice of notices) {
      for (const [what, pattern] of Object.entries(NOTICES)) if (pattern.test(notice)) add(what, 1);
    }
  }
  return counts;
}

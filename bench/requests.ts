import { figuresIn } from './harness/comparison.ts';
import { ETCD, GO, MONGOD } from './harness/needs.ts';
import { counts, namesOf, type Options, someOf } from './harness/options.ts';
import { refuse } from './harness/processes.ts';
import { meanRatio } from './harness/ratios.ts';
import {
  BUILDS,
  PUBLISH,
  type Run,
  SECOND_WARM_UP,
  SERVERS,
  STARTS,
  TURNS,
} from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { OPEN_LOOP, RIVAL_TURN_MS, TURN_MS } from './harness/turns.ts';
import { type Action, isYcsb, type Load, roundUp, titleOf, WORKS, YCSB } from './harness/work.ts';
import { connectEach } from './load/driver.ts';
import { RATE } from './report/report.ts';
import { startEtcd } from './systems/etcd.ts';
import { startFlotilla } from './systems/flotilla.ts';
import { startMongoDb } from './systems/mongodb.ts';
import { fillAll, printIdleCosts, tuneAll } from './systems/preparation.ts';
import type { System } from './systems/system.ts';

const DEFAULTS = {
  vs: someOf(['etcd', 'mongodb'], []),
  ycsb: false,
  routed: false,
  actions: someOf(namesOf(WORKS), []),
  connections: counts(),
  rate: 0,
  keys: 100_000,
  size: 256,
  ...TURNS,
  ...BUILDS,
  ...STARTS,
  ...PUBLISH,
  ...SERVERS,
};

/** The ratio of Flotilla's rate to a rival's that it must reach, and a better one that it aims at. */
type Target = readonly [rival: string, Action, connections: number, must: number, aim: number];

const TARGETS: readonly Target[] = [
  ['etcd', 'put', 1, 1.1, 1.5],
  ['etcd', 'put', 66, 1.5, 2],
  ['etcd', 'put', 258, 1.35, 1.8],
  ['etcd', 'get', 66, 3.5, 4],
  ['etcd', 'get', 258, 3.5, 4],
  ...YCSB.map((action): Target => ['MongoDB', action, 66, 1, 2]),
];

export const requests: Scenario<typeof DEFAULTS> = {
  about:
    '[Small writes and reads](#small-requests) or YCSB, also beside etcd and MongoDB. It runs if no benchmark is named.',
  defaults: DEFAULTS,
  tiny: [
    '--vs etcd --actions get --connections 64 --keys 500 --seconds 1 --rounds 1 --warm-up 1',
    '--actions ycsb-a,ycsb-e --connections 3 --keys 500 --seconds 1 --rounds 1 --warm-up 1',
  ],
  needs: [GO],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { options, directory } = run;
  const { keys, size, ycsb, routed, rate } = options;
  const rivals = ycsb && options.vs.length === 0 ? ['etcd', 'mongodb'] : options.vs;
  const usual = usualFor(options);
  const { actions } = options.actions.length > 0 ? options : usual;
  const { connections } = options.connections.length > 0 ? options : usual;
  const hasYcsb = actions.some(isYcsb);
  if (hasYcsb && !actions.every(isYcsb))
    refuse('YCSB has records of its own, so --actions cannot mix it with other loads');
  run.need(...rivals.map((rival) => (rival === 'etcd' ? ETCD : MONGOD)));

  const settings = { table: 'bench', keys, valueBytes: size, isYcsb: hasYcsb, directory };
  const route = routed ? 'replicas' : undefined;
  const builds: System[] = [];
  for (const build of await run.builds())
    builds.push((await startFlotilla(settings, { ...build, route })).system);
  const systems = [...builds];
  for (const rival of rivals)
    systems.push(await (rival === 'etcd' ? startEtcd : startMongoDb)(settings, run.firstPort()));
  await fillAll(systems);
  await printIdleCosts(systems);
  for (const action of actions) {
    const loads = connections.map((count) => ({ action, connections: roundUp(count) }));
    await warmUp(run, builds, loads);
    for (const load of loads)
      await compare(run, systems, { ...load, rate: rate || undefined }, rivals.length > 0);
  }
}

/** Single requests run other code than many at once, so all loads take part. They are closed loops, which make more calls than open ones. */
async function warmUp(run: Run, builds: readonly System[], loads: readonly Load[]): Promise<void> {
  const pairs = builds.flatMap((build) => loads.map((load) => ({ build, load })));
  await using players = await connectEach(pairs, ({ build, load }) => build.connect(load));
  await run.warmUp(players);
}

async function compare(
  run: Run,
  systems: readonly System[],
  load: Load,
  hasRivals: boolean,
): Promise<void> {
  await tuneAll(systems, load);
  await using players = await connectEach(systems, (one) => one.connect(load));
  // A rival has had no warm-up, and the builds have been idle while it was tuned.
  if (hasRivals) await run.warmUp(players, SECOND_WARM_UP);
  const turnMs = hasRivals ? RIVAL_TURN_MS : TURN_MS;
  const samples = await run.inTurns(titleOf(load), players, load.rate ? OPEN_LOOP : { turnMs });
  for (const [rival, action, connections, must, aim] of load.rate ? [] : TARGETS) {
    const theirs = samples[systems.findIndex(({ name }) => name === rival)];
    if (!theirs || action !== load.action || connections !== load.connections) continue;
    const ratio = meanRatio(figuresIn(RATE, samples[0]), figuresIn(RATE, theirs));
    run.targets.atLeast(`${titleOf(load)} ÷ ${rival} (aim ${aim})`, ratio, must, '', 2);
  }
}

function usualFor(options: Options<typeof DEFAULTS>) {
  const actions: readonly Action[] = ['put', 'get', 'get-any'];
  if (options.ycsb) return { actions: YCSB, connections: [64] };
  if (options.profile) return { actions, connections: [64] };
  const isComparison = options.vs.length > 0 || options.compare !== '';
  return { actions: isComparison ? actions.slice(0, 2) : actions, connections: [1, 64, 256] };
}

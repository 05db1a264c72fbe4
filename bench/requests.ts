import { compare, fillAll, printIdleCosts } from './harness/alternate.ts';
import { ETCD, GO, MONGOD, WRK } from './harness/needs.ts';
import { counts, namesOf, type Options, someOf } from './harness/options.ts';
import { refuse } from './harness/processes.ts';
import { BUILDS, PUBLISH, SERVERS, TIMING } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { type Action, isYcsb, roundUp, titleOf, WORKS, YCSB } from './harness/work.ts';
import { startEtcd } from './systems/etcd.ts';
import { startFlotilla } from './systems/flotilla.ts';
import { startMongoDb } from './systems/mongodb.ts';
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
  ...TIMING,
  seconds: 5,
  rounds: 0,
  ...BUILDS,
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
    '--actions ycsb-a,ycsb-e --connections 3 --keys 500 --seconds 1 --warm-up 1',
  ],
  needs: [WRK],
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
  if (hasYcsb || rate || routed || rivals.length > 0) run.need(GO);
  run.need(...rivals.map((rival) => (rival === 'etcd' ? ETCD : MONGOD)));

  const settings = { table: 'bench', keys, valueBytes: size, isYcsb: hasYcsb, directory };
  const route = routed ? 'replicas' : undefined;
  const systems: System[] = [];
  for (const build of await run.builds())
    systems.push((await startFlotilla(settings, { ...build, route })).system);
  for (const rival of rivals)
    systems.push(await (rival === 'etcd' ? startEtcd : startMongoDb)(settings, run.firstPort()));
  await fillAll(systems);
  await printIdleCosts(systems);
  const timing = { ...options, rounds: options.rounds || usual.rounds };
  for (const action of actions) {
    for (const count of connections) {
      const load = { action, connections: roundUp(count), rate: rate || undefined };
      const rates = await compare(run, systems, load, timing);
      const ours = rates.get('Flotilla') ?? 0;
      for (const [rival, itsAction, itsConnections, must, aim] of rate ? [] : TARGETS) {
        const theirs = rates.get(rival);
        if (theirs && itsAction === action && itsConnections === load.connections)
          run.targets.atLeast(
            `${titleOf(load)} ÷ ${rival} (aim ${aim})`,
            ours / theirs,
            must,
            '',
            2,
          );
      }
    }
  }
}

/** Comparisons need several rounds, so each round has fewer loads. */
function usualFor(options: Options<typeof DEFAULTS>) {
  const actions: readonly Action[] = ['put', 'get', 'get-any'];
  if (options.ycsb) return { actions: YCSB, connections: [64], rounds: 5 };
  if (options.vs.length > 0)
    return { actions: actions.slice(0, 2), connections: [1, 64, 256], rounds: 5 };
  if (options.profile) return { actions, connections: [64], rounds: 1 };
  if (options.compare) return { actions, connections: [64, 256], rounds: 3 };
  return { actions: [...actions, 'mix'] as const, connections: [1, 16, 64, 256], rounds: 1 };
}

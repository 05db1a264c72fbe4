import type { Sample } from './harness/comparison.ts';
import { ETCD, GO } from './harness/needs.ts';
import { counts, someOf } from './harness/options.ts';
import { childrenSeconds, processorSeconds, quiet } from './harness/proc.ts';
import { meanRatio, median } from './harness/ratios.ts';
import { inRounds } from './harness/rounds.ts';
import { PUBLISH, SERVERS, TIMING } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import type { Settings } from './harness/settings.ts';
import type { Turn } from './harness/turns.ts';
import { type Action, WORKS } from './harness/work.ts';
import { connectEach } from './load/driver.ts';
import { RATE } from './report/report.ts';
import { ROUTED, STOCK, scaleOutTitle } from './report/scale-out.ts';
import { Cluster, untilBalanced } from './systems/cluster.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { giveEqualShares, keepCoresAwake } from './systems/equal-shares.ts';
import { startEtcd } from './systems/etcd.ts';
import type { System } from './systems/system.ts';

/** The requests of all clients begin at the same moment, so each load begins unmeasured. */
const LEAD_SECONDS = 1;
/** The least and the desired ratios of the largest size: to the smallest one, and to stock SDKs. */
const TARGETS = {
  put: { growth: [0.8, 1], gain: [1.5, 2] },
  get: { growth: [0.8, 1], gain: [1.4, 2] },
} as const;

const DEFAULTS = {
  nodes: counts(3, 6, 12),
  actions: someOf(['put', 'get', 'get-any']),
  percent: 10,
  connections: 32,
  'consistent-reads': someOf(['replicas', 'leader'], ['replicas']),
  'no-etcd': false,
  keys: 10_000,
  size: 256,
  ...TIMING,
  seconds: 4,
  'warm-up': 90,
  ...SERVERS,
  data: '/dev/shm',
  ...PUBLISH,
};

export const scaleOut: Scenario<typeof DEFAULTS> = {
  about:
    '[How the rate grows](#scaling-out) from 3 to 12 nodes, with and without routing by key. It takes half an hour, and etcd takes part.',
  defaults: DEFAULTS,
  tiny: [
    '--nodes 3 --actions get --percent 50 --connections 4 --keys 500 --no-etcd --seconds 1 --rounds 1 --warm-up 1',
  ],
  needs: ['root', GO],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { options } = run;
  if (!options['no-etcd']) run.need(ETCD);
  const settings: Settings = {
    table: 'bench',
    keys: options.keys,
    valueBytes: options.size,
    directory: run.directory,
  };

  const subjects: Subject[] = [];
  for (const nodes of options.nodes) subjects.push(...(await startNodes(nodes)));
  if (!options['no-etcd']) {
    const system = await startEtcd(settings, run.firstPort());
    await system.fill();
    subjects.push({ name: 'etcd', nodes: system.pids.length, system });
  }

  // A node that is limited would take minutes to compile its code.
  for (const nodes of options.nodes) {
    const loads = subjects
      .filter((one) => one.cluster && one.nodes === nodes)
      .flatMap(({ system }) => options.actions.map((action) => ({ system, action })));
    await using players = await connectEach(loads, ({ system, action }) =>
      system.connect({ action, connections: nodes * options.connections }),
    );
    await run.warmUp(players);
  }
  // Flushes that are still due after the warm-up would stall a limited node for long enough to lose its groups.
  for (const { system } of subjects) await quiet(system.pids);
  giveEqualShares(new Set(subjects.flatMap(({ system }) => system.pids)), options.percent);
  keepCoresAwake();

  const rates = new Map<string, readonly number[]>();
  let lastLoaded: Cluster | undefined;
  let failed = 0;
  for (const action of options.actions) {
    const taking = subjects.filter(({ only = action }) => only === action);
    for (const { system, nodes } of taking)
      await system.tune?.({ action, connections: nodes * options.connections }, 1000);
    const samples = await inRounds(taking, options.rounds, (one) => measure(one, action));
    for (const nodes of new Set(taking.map((one) => one.nodes))) {
      const isOfSize = (_: unknown, i: number) => taking[i]?.nodes === nodes;
      run.record(scaleOutTitle(action, nodes), taking.filter(isOfSize), samples.filter(isOfSize));
    }
    const rounds = samples.map((all) => all.map((sample) => sample[RATE] ?? 0));
    for (const [i, { name, nodes }] of taking.entries())
      rates.set(`${action} ${name} ${nodes}`, rounds[i] ?? []);
    printLevel(action, rounds);
  }
  run.checks.equal('requests that failed', failed, 0);
  judge();

  async function startNodes(nodes: number): Promise<Subject[]> {
    const cluster = await new Cluster(run.build(), run.directory, nodes).start();
    const through = (
      name: string,
      route?: 'leader' | 'replicas',
    ): Subject & { system: DynamoDbSystem } => {
      const system = new DynamoDbSystem(`${name}, ${nodes} nodes`, settings, cluster.ports, [], {
        route,
      });
      return { name, nodes, cluster, system: Object.assign(system, { pids: cluster.pids }) };
    };
    const stock = through(STOCK);
    await untilBalanced(cluster);
    await stock.system.createTable();
    await stock.system.fill();
    const [usual, ...others] = options['consistent-reads'];
    const variants = others.map(
      (route) => ({ ...through(`to ${route}`, route), only: 'get' }) as const,
    );
    return [through(ROUTED, usual), stock, ...variants];
  }

  async function load({ system, nodes }: Subject, action: Action, seconds: number): Promise<Turn> {
    const connections = nodes * options.connections;
    await using player = await system.connect({ action, connections, leadSeconds: LEAD_SECONDS });
    return await player.takeTurn(1000 * seconds);
  }

  async function measure(subject: Subject, action: Action): Promise<Sample> {
    const { pids } = subject.system;
    if (subject.cluster) await untilBalanced(subject.cluster);
    // Otherwise the first subject of each cluster would always pay for its pause, and warm it up for the next one.
    if (subject.cluster !== lastLoaded) await load(subject, action, options.seconds);
    lastLoaded = subject.cluster;
    const [servers, generator] = [processorSeconds(pids), childrenSeconds()];
    const began = performance.now();
    const turn = await load(subject, action, options.seconds);
    const seconds = (performance.now() - began) / 1000;
    const cores = (processorSeconds(pids) - servers) / seconds;
    const [{ failures }, rate] = [turn, turn.count / turn.seconds];
    failed += failures.length;
    if (failures.length > 0)
      console.log(`${subject.system.name}: ${failures.length} errors, such as ${failures[0]}`);
    return {
      [RATE]: rate,
      µs: (1e6 * cores) / rate,
      'of the shares used': (100 * cores) / (options.percent * pids.length),
      "generator's cores": (childrenSeconds() - generator) / seconds,
    };
  }

  function judge(): void {
    const [fewest, most] = [Math.min(...options.nodes), Math.max(...options.nodes)];
    const rateOf = (action: string, name: string, nodes: number) =>
      rates.get(`${action} ${name} ${nodes}`) ?? [];
    for (const action of options.actions) {
      if (action === 'get-any' || fewest === most) continue;
      const routed = rateOf(action, ROUTED, most);
      const { growth, gain } = TARGETS[action];
      const linear = most / fewest;
      const verdicts = [
        [
          `${most} nodes ÷ ${fewest}`,
          meanRatio(routed, rateOf(action, ROUTED, fewest)),
          growth.map((part) => part * linear),
        ],
        [`${most} nodes ÷ ${STOCK}`, meanRatio(routed, rateOf(action, STOCK, most)), gain],
      ] as const;
      for (const [what, ratio, [must = 0, aim = 0]] of verdicts) {
        const title = `routed ${WORKS[action].name}, ${what} (aim ${aim.toFixed(1)})`;
        run.targets.atLeast(title, ratio, must, '', 2);
      }
    }
  }
}

/** One way to use one cluster. */
interface Subject {
  readonly name: string;
  readonly nodes: number;
  readonly system: Pick<System, 'name' | 'pids' | 'connect' | 'tune'>;
  /** Undefined for etcd. */
  readonly cluster?: Cluster;
  /** Undefined if it takes part in all loads. */
  readonly only?: Action;
}

/** Nodes that still warm up get faster from round to round. */
function printLevel(action: Action, rounds: readonly (readonly number[])[]): void {
  const levels = (rounds[0] ?? []).map((_, i) =>
    median(rounds.map((own) => (own[i] ?? 0) / median(own))).toFixed(2),
  );
  console.log(`${WORKS[action].name}, each round ÷ the median of all: ${levels.join(', ')}`);
}

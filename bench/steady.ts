import { fillAll } from './harness/alternate.ts';
import { fillIndexedTables } from './harness/indexed-tables.ts';
import { ETCD, GO, WRK } from './harness/needs.ts';
import { counts, namesOf, someOf } from './harness/options.ts';
import { quiet } from './harness/proc.ts';
import { BUILDS, PUBLISH, SERVERS, TIMING } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { connectionsText, type Load, roundUp } from './harness/work.ts';
import { withCost } from './load/cost.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { startEtcd } from './systems/etcd.ts';
import { NODES, startFlotilla } from './systems/flotilla.ts';
import type { System } from './systems/system.ts';

const TITLES = {
  put: 'PutItem',
  indexes: 'PutItem with two indexes',
  transaction: 'transaction of two items',
};
/** An open loop has clients for the calls of this time, in seconds. */
const STALL_SECONDS = 0.1;
/** Each round follows a load of this length, in seconds, which wakes the groups and lets the gathering for indexes begin. */
const LEAD_SECONDS = 1;

const DEFAULTS = {
  rows: someOf(namesOf(TITLES), ['put', 'indexes']),
  rates: counts(200, 1_000),
  connections: counts(),
  'without-etcd': false,
  keys: 10_000,
  size: 256,
  ...TIMING,
  seconds: 5,
  'warm-up': 60,
  compare: BUILDS.compare,
  ...PUBLISH,
  ...SERVERS,
};

export const steady: Scenario<typeof DEFAULTS> = {
  about:
    '[Calls that come one by one](#calls-that-come-one-by-one) at an even rate, with and without global indexes, beside etcd.',
  defaults: DEFAULTS,
  tiny: [
    '--rows put,indexes,transaction --rates 50 --keys 500 --without-etcd --seconds 1 --rounds 1 --warm-up 1',
  ],
  needs: [GO, WRK],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, rates, connections, keys, size, seconds } = run.options;
  const hasEtcd = rows.includes('put') && !run.options['without-etcd'];
  if (hasEtcd) run.need(ETCD);
  const settings = { table: 'bench', keys, valueBytes: size, directory: run.directory };

  /** The systems of each row. The tables of one build are in one cluster. */
  const subjects: Record<keyof typeof TITLES, System[]> = { put: [], indexes: [], transaction: [] };
  for (const build of await run.builds()) {
    const cluster = await startFlotilla(settings, build);
    const { system, nodes } = cluster;
    await fillAll([system]);
    subjects.put.push(system);
    const indexed = { name: build.name, indexed: ['a', 'b'] };
    if (rows.includes('indexes'))
      subjects.indexes.push(...(await fillIndexedTables(settings, cluster, [indexed])));
    const inPairs = { ...settings, isTransacting: true };
    subjects.transaction.push(new DynamoDbSystem(build.name, inPairs, system.ports, nodes));
  }

  // V8 compiles code after a number of calls, which would take many minutes at the rates of the rounds.
  const ours = rows.flatMap((row) => subjects[row]);
  await Promise.all(ours.map((one) => one.load('put', NODES.length, run.options['warm-up'])));
  if (hasEtcd) {
    const etcd = await startEtcd(settings, run.firstPort());
    await fillAll([etcd]);
    subjects.put.push(etcd);
  }
  await Promise.all(ours.map(({ pids }) => quiet(pids)));

  const loads: Load[] = [
    ...rates.map((rate) => ({ rate, connections: roundUp(STALL_SECONDS * rate) })),
    ...connections.map((count) => ({ connections: roundUp(count) })),
  ].map((load) => ({ action: 'put', ...load }));
  let failed = 0;
  for (const load of loads) {
    const pace = load.rate ? `${load.rate} a second` : connectionsText(load.connections);
    for (const row of rows) {
      for (const one of subjects[row]) await one.tune?.(load, LEAD_SECONDS);
      await run.compare(`${TITLES[row]}, ${pace}`, subjects[row], (one) => measure(one, load));
    }
  }
  run.checks.equal('calls that failed', failed, 0);

  async function measure(system: System, { action, connections: clients, rate }: Load) {
    const send = (length: number) => system.load(action, clients, length, rate);
    if (rate) await send(LEAD_SECONDS);
    const { cpu, p50, p99, errors, failure } = await withCost(system.pids, () => send(seconds));
    if (errors > 0) console.log(`${errors} calls to ${system.name} have failed: ${failure ?? ''}`);
    failed += errors;
    return { µs: cpu, 'p50 ms': p50, 'p99 ms': p99 };
  }
}

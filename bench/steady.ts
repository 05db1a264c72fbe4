import { fillIndexedTables } from './harness/indexed-tables.ts';
import { ETCD, GO } from './harness/needs.ts';
import { counts, namesOf, someOf } from './harness/options.ts';
import { BUILDS, PUBLISH, type Run, SECOND_WARM_UP, SERVERS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { OPEN_LOOP, RIVAL_TURN_MS, TURN_MS } from './harness/turns.ts';
import { connectionsText, type Load, roundUp } from './harness/work.ts';
import { connectEach } from './load/driver.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { startEtcd } from './systems/etcd.ts';
import { startFlotilla } from './systems/flotilla.ts';
import { fillAll, tuneAll } from './systems/preparation.ts';
import type { System } from './systems/system.ts';

const TITLES = {
  put: 'PutItem',
  indexes: 'PutItem with two indexes',
  transaction: 'transaction of two items',
};
/** An open loop has clients for the calls of this time, in seconds. */
const STALL_SECONDS = 0.1;
/** Few connections, so that the code for single calls is compiled, and not only that for batches. */
const WARM_UP: Load = { action: 'put', connections: 9 };

const DEFAULTS = {
  rows: someOf(namesOf(TITLES), ['put', 'indexes']),
  rates: counts(200, 1_000),
  connections: counts(),
  'without-etcd': false,
  keys: 10_000,
  size: 256,
  ...TURNS,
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
  needs: [GO],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, rates, connections, keys, size } = run.options;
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

  if (hasEtcd) {
    const etcd = await startEtcd(settings, run.firstPort());
    await fillAll([etcd]);
    subjects.put.push(etcd);
  }
  await warmUp(
    run,
    rows.flatMap((row) => subjects[row]),
  );

  const loads: Load[] = [
    ...rates.map((rate) => ({ rate, connections: roundUp(STALL_SECONDS * rate) })),
    ...connections.map((count) => ({ connections: roundUp(count) })),
  ].map((load) => ({ action: 'put', ...load }));
  for (const load of loads) {
    const pace = load.rate ? `${load.rate} a second` : connectionsText(load.connections);
    for (const row of rows) {
      const turnMs = hasEtcd && row === 'put' ? RIVAL_TURN_MS : TURN_MS;
      await tuneAll(subjects[row], load);
      // The builds have been idle while etcd was tuned.
      if (hasEtcd && row === 'put') await warmUp(run, subjects[row], SECOND_WARM_UP);
      await using players = await connectEach(subjects[row], (one) => one.connect(load));
      await run.inTurns(`${TITLES[row]}, ${pace}`, players, load.rate ? OPEN_LOOP : { turnMs });
    }
  }
}

/** V8 compiles code after a number of calls, which would take many minutes at the rates of the rounds. */
async function warmUp(run: Run, systems: readonly System[], share?: number): Promise<void> {
  await using players = await connectEach(systems, (one) => one.connect(WARM_UP));
  await run.warmUp(players, share);
}

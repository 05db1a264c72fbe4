/** One run of all comparisons that docs/benchmarks.md shows. Each section has fresh clusters, and is published when it ends. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { compare, fillAll } from '../harness/alternate.ts';
import { BY_NUMBER_OF_INDEXES, fillIndexedTables } from '../harness/indexed-tables.ts';
import { run as execute } from '../harness/processes.ts';
import type { Result } from '../harness/results.ts';
import { Run, SERVERS, TIMING, TREE } from '../harness/run.ts';
import type { Settings } from '../harness/settings.ts';
import { printHeader } from '../harness/tables.ts';
import { printVerdicts } from '../harness/verdict.ts';
import { type Load, roundUp, YCSB } from '../harness/work.ts';
import { startEtcd } from '../systems/etcd.ts';
import { startFlotilla } from '../systems/flotilla.ts';
import { startMongoDb } from '../systems/mongodb.ts';
import { RIVALS, WRK } from '../systems/rivals.ts';
import { publish, readReport } from './publish.ts';
import { type Report, resultsOf, type Section } from './report.ts';

const [SOME, MANY] = [roundUp(64), roundUp(256)];
const WRITES: Load = { action: 'put', connections: SOME };
/** The other revision takes part in these loads. */
const FIRST: readonly Load[] = [WRITES, { action: 'get', connections: SOME }];
const LATER: readonly Load[] = [
  { action: 'put', connections: MANY },
  { action: 'get', connections: MANY },
  { action: 'put', connections: 1 },
  { action: 'get', connections: 1 },
];

/** Each section has this share of `--keys` as its items, so that no fill takes long. */
const SHARES = { requests: 1, indexes: 0.1, ycsb: 0.5 } as const;

const run = new Run({
  name: 'report',
  options: { keys: 100_000, size: 256, ...TIMING, compare: '', ...SERVERS },
  tools: [WRK, ...RIVALS.etcd.tools, ...RIVALS.mongodb.tools],
});
const { options: timing, firstPort, directory } = run;
const { keys, size: valueBytes } = run.options;
const [, other] = await run.builds();
const report = await emptyReport();
const sections = { requests, ycsb, indexes };
for (const section of Object.keys(sections) as Section[]) {
  const items = { keys: report.items[section], valueBytes, isYcsb: section === 'ycsb' };
  report.sections[section] = await sections[section]({ table: 'bench', directory, ...items });
  publish(TREE, report);
  console.log(`${section}: saved after ${process.uptime().toFixed(0)} s\n`);
}
printVerdicts(resultsOf(report));
await run.finish();

async function requests(settings: Settings): Promise<Result[]> {
  const both = [
    (await startFlotilla(settings, run.build())).system,
    await startEtcd(settings, firstPort()),
  ];
  const earlier = other ? [(await startFlotilla(settings, other)).system] : [];
  await fillAll([...both, ...earlier]);
  printHeader();
  const results: Result[] = [];
  for (const load of FIRST) results.push(await compare([...both, ...earlier], load, timing));
  for (const system of earlier) await system.stop();
  for (const load of LATER) results.push(await compare(both, load, timing));
  for (const system of both) await system.stop();
  return results;
}

async function ycsb(settings: Settings): Promise<Result[]> {
  const mongoDb = startMongoDb(settings, firstPort());
  const systems = [
    (await startFlotilla(settings, run.build())).system,
    await startEtcd(settings, firstPort()),
    mongoDb,
  ];
  await fillAll(systems);
  printHeader();
  const results: Result[] = [];
  for (const action of YCSB)
    results.push(await compare(systems, { action, connections: SOME }, timing));
  for (const system of systems) await system.stop();
  return results;
}

async function indexes(settings: Settings): Promise<Result[]> {
  const cluster = await startFlotilla(settings, run.build());
  const tables = await fillIndexedTables(settings, cluster, BY_NUMBER_OF_INDEXES);
  printHeader();
  const result = await compare(tables, WRITES, timing);
  await cluster.system.stop();
  return [result];
}

async function emptyReport(): Promise<Report> {
  const { seconds, rounds } = timing;
  const versionOf = async (command: string) =>
    /\d+\.\d+\.\d+/.exec(await execute(command, ['--version']))?.[0] ?? '';
  const { version } = JSON.parse(readFileSync(join(TREE, 'package.json'), 'utf8')) as {
    version: string;
  };
  const itemsOf = (section: Section) => Math.ceil(SHARES[section] * keys);
  return {
    ...run.origin,
    tables: readReport(TREE).tables,
    versions: {
      Flotilla: version,
      'Node.js': process.versions.node,
      etcd: await versionOf('etcd'),
      MongoDB: await versionOf('mongod'),
    },
    seconds,
    rounds,
    valueBytes,
    items: { requests: itemsOf('requests'), indexes: itemsOf('indexes'), ycsb: itemsOf('ycsb') },
    sections: { requests: [], indexes: [], ycsb: [] },
  };
}

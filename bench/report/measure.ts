/** `--report`: one run of all comparisons that docs/benchmarks.md shows. Each section has fresh clusters, and is published when it ends. */
import { readFileSync } from 'node:fs';
import { cpus, totalmem } from 'node:os';
import { join } from 'node:path';
import { compare, fillAll, type Timing } from '../harness/alternate.ts';
import { BY_NUMBER_OF_INDEXES, fillIndexedTables } from '../harness/indexed-tables.ts';
import { run } from '../harness/processes.ts';
import { medianOf, type Result } from '../harness/results.ts';
import type { Revision } from '../harness/revision.ts';
import type { Settings } from '../harness/settings.ts';
import { printHeader } from '../harness/tables.ts';
import { printVerdicts } from '../harness/verdict.ts';
import { type Load, roundUp, YCSB } from '../harness/work.ts';
import { startEtcd } from '../systems/etcd.ts';
import { startFlotilla } from '../systems/flotilla.ts';
import { startMongoDb } from '../systems/mongodb.ts';
import { publish } from './publish.ts';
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
/** The open loop offers this share of the writes that the slower of Flotilla and etcd has reached. */
const OFFERED_SHARE = 0.5;

/** Each section has this share of `--keys` as its items, so that no fill takes long. */
const SHARES = { requests: 1, indexes: 0.1, ycsb: 0.5 } as const;

export interface Run {
  readonly tree: string;
  readonly settings: Settings;
  readonly timing: Timing;
  readonly other: Revision | undefined;
  /** Each call returns a range of ports that is still free. */
  readonly firstPort: () => number;
}

export async function measureReport(given: Run): Promise<void> {
  const report = await emptyReport(given);
  const sections = { requests, ycsb, indexes };
  for (const section of Object.keys(sections) as Section[]) {
    const settings = { ...given.settings, keys: report.items[section], isYcsb: section === 'ycsb' };
    report.sections[section] = await sections[section]({ ...given, settings });
    publish(given.tree, report);
    console.log(`${section}: saved after ${process.uptime().toFixed(0)} s\n`);
  }
  printVerdicts(resultsOf(report));
}

function flotilla({ settings, tree, firstPort }: Run, revision?: Revision) {
  return startFlotilla(settings, { name: 'Flotilla', tree, ...revision, firstPort: firstPort() });
}

async function requests(given: Run): Promise<Result[]> {
  const { settings, timing, other, firstPort } = given;
  const both = [(await flotilla(given)).system, await startEtcd(settings, firstPort())];
  const earlier = other ? [(await flotilla(given, other)).system] : [];
  await fillAll([...both, ...earlier]);
  printHeader();
  const results: Result[] = [];
  for (const load of FIRST) results.push(await compare([...both, ...earlier], load, timing));
  for (const system of earlier) await system.stop();
  for (const load of LATER) results.push(await compare(both, load, timing));
  const peaks =
    results[0]?.systems.slice(0, both.length).map((one) => medianOf(one, 'ops/s')) ?? [];
  const rate = Number((OFFERED_SHARE * Math.min(...peaks)).toPrecision(2));
  results.push(await compare(both, { action: 'put', connections: MANY, rate }, timing));
  for (const system of both) await system.stop();
  return results;
}

async function ycsb(given: Run): Promise<Result[]> {
  const { settings, timing, firstPort } = given;
  const mongoDb = startMongoDb(settings, firstPort());
  const systems = [(await flotilla(given)).system, await startEtcd(settings, firstPort()), mongoDb];
  await fillAll(systems);
  printHeader();
  const results: Result[] = [];
  for (const action of YCSB)
    results.push(await compare(systems, { action, connections: SOME }, timing));
  for (const system of systems) await system.stop();
  return results;
}

async function indexes(given: Run): Promise<Result[]> {
  const cluster = await flotilla(given);
  const tables = await fillIndexedTables(given.settings, cluster, BY_NUMBER_OF_INDEXES);
  printHeader();
  const result = await compare(tables, WRITES, given.timing);
  await cluster.system.stop();
  return [result];
}

async function emptyReport({ tree, settings, timing, other }: Run): Promise<Report> {
  const { seconds, rounds } = timing;
  const { keys, valueBytes } = settings;
  const versionOf = async (command: string) =>
    /\d+\.\d+\.\d+/.exec(await run(command, ['--version']))?.[0] ?? '';
  const { version } = JSON.parse(readFileSync(join(tree, 'package.json'), 'utf8')) as {
    version: string;
  };
  const itemsOf = (section: Section) => Math.ceil(SHARES[section] * keys);
  const flags = `--seconds ${seconds} --rounds ${rounds} --keys ${keys} --size ${valueBytes}`;
  return {
    command: `npm run bench -- --report ${other ? `--compare ${other.name} ` : ''}${flags}`,
    machine: {
      cores: cpus().length,
      processor: cpus()[0]?.model.replace(/\((R|TM)\)| Processor/g, '') ?? '',
      memoryGib: Math.round(totalmem() / 2 ** 30),
    },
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

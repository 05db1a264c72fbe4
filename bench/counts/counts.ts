/** What three nodes together do for one request, in numbers that depend little on the speed of the machine. */

import type { ChildProcess } from 'node:child_process';
import { closeSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { LOADS, planOf } from '../harness/alternate.ts';
import { giveUp } from '../harness/processes.ts';
import { Run, SERVERS, TIMING } from '../harness/run.ts';
import { printFigures, printHeader, row } from '../harness/tables.ts';
import { WORKS } from '../harness/work.ts';
import { withCost } from '../load/cost.ts';
import { dataOf, startFlotilla } from '../systems/flotilla.ts';
import { countSystemCalls } from './system-calls.ts';

const COLUMN = 32;
/** The two meta pages at the beginning of LMDB's file have the numbers of its last two commits (engine/lmdb/page-format.ts). */
const COMMIT_NUMBER_AT = [152, 8192 + 152];

type Counts = Map<string, number>;

const run = new Run({
  name: 'counts',
  options: { ...LOADS, seconds: 5, 'warm-up': TIMING['warm-up'], ...SERVERS },
});
if (process.platform !== 'linux') giveUp('this benchmark needs Linux');
const { loads, settings } = planOf(
  run.options,
  { actions: ['put', 'get'], connections: [1, 64] },
  run.directory,
);
const options = run.build();
const nodeOptions = ['--import', join(import.meta.dirname, 'preload.mjs')];
const { system, nodes } = await startFlotilla(settings, { ...options, nodeOptions });
const countAll = async () => {
  const all: Counts = new Map();
  for (const [i, node] of nodes.entries()) {
    const data = dataOf(i + 1, settings.directory, options.firstPort);
    for (const [label, count] of await countsOf(node, system.ports[i] ?? 0, data))
      all.set(label, (all.get(label) ?? 0) + count);
  }
  return all;
};
await system.fill();
printHeader();
const columns: Counts[] = [];
for (const { action, connections, rate } of loads) {
  const load = (seconds: number) =>
    withCost(system.pids, () => system.load(action, connections, seconds, rate));
  await run.warmUp([system], (_, seconds) => load(seconds));
  const before = await countAll();
  const endCalls = await countSystemCalls(system.pids);
  const measured = await load(run.options.seconds);
  const all = await endCalls();
  for (const [label, count] of await countAll()) all.set(label, count - (before.get(label) ?? 0));
  printFigures(WORKS[action].name, system.name, connections, measured);
  columns.push(new Map([...all].map(([label, count]) => [label, count / measured.requests])));
}
console.log();
row(
  ['for each request'],
  loads.map(({ action, connections }) => `${action} ${connections}`),
  COLUMN,
);
for (const label of columns[0]?.keys() ?? [])
  row(
    [label],
    columns.map((column) => shown(column.get(label) ?? 0)),
    COLUMN,
  );
if (!columns[0]?.has('system calls'))
  console.log('To count system calls, run this as root, after: apt-get install linux-perf');
await run.finish();

function shown(count: number): string {
  return count.toFixed(count >= 100 ? 0 : count >= 0.1 ? 2 : 4);
}

/** The counters of one node since its start. */
async function countsOf(node: ChildProcess, port: number, data: string): Promise<Counts> {
  const { frames, frameBytes, allocated } = await askPreload(node);
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return new Map([
    ['frames', frames],
    ['bytes in frames', frameBytes],
    ['log writes', numberIn(metrics, /^flotilla_log_write_duration_seconds_count\S* (\d+)/m)],
    ['engine commits', commitsOf(data)],
    ['bytes allocated on the heap', allocated],
  ]);
}

function numberIn(text: string, pattern: RegExp): number {
  return Number(pattern.exec(text)?.[1] ?? giveUp(`nothing matches ${pattern}`));
}

function askPreload(
  node: ChildProcess,
): Promise<Record<'frames' | 'frameBytes' | 'allocated', number>> {
  return new Promise((resolve) => {
    const listen = (text: string) => {
      const json = /^COUNTS (.*)$/m.exec(text)?.[1];
      if (json === undefined) return;
      node.stdout?.off('data', listen);
      resolve(JSON.parse(json));
    };
    node.stdout?.on('data', listen);
    node.kill('SIGUSR2');
  });
}

function commitsOf(data: string): number {
  const name = readdirSync(data, { recursive: true, encoding: 'utf8' }).find((path) =>
    path.endsWith('data.mdb'),
  );
  const file = openSync(join(data, name ?? giveUp(`${data} has no data.mdb`)), 'r');
  const bytes = Buffer.alloc(8);
  const numbers = COMMIT_NUMBER_AT.map((position) => {
    readSync(file, bytes, 0, bytes.length, position);
    return Number(bytes.readBigUInt64LE());
  });
  closeSync(file);
  return Math.max(...numbers);
}

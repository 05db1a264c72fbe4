/**
 * `npx tsx bench/index-waits.ts [--seconds 2] [--rounds 5] [--data DIR] [--port N]` measures what `--wait-for-indexes` costs. Two clusters
 * of three nodes, one with the option and one without, get the same loads in turn. Each connection writes an item and queries it in a
 * global index, or does only one of the two.
 */
import { randomUUID } from 'node:crypto';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { giveUp } from './harness/processes.ts';
import { median } from './harness/ratios.ts';
import { makeDirectory } from './harness/settings.ts';
import { row } from './harness/tables.ts';
import { Wire } from './soak/clients/wire.ts';
import { SoakCluster } from './soak/cluster.ts';
import { INDEXED } from './soak/races.ts';

const COLUMN = 44;
const LOADS = [
  { name: 'put, query', connections: 1, puts: true, queries: true },
  { name: 'put, query', connections: 48, puts: true, queries: true },
  { name: 'only puts', connections: 48, puts: true, queries: false },
  { name: 'only queries', connections: 48, puts: false, queries: true },
] as const;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '5' },
    data: { type: 'string', default: tmpdir() },
    port: { type: 'string', default: '9300' },
  },
});
const [seconds = 0, rounds = 0, port = 0] = [values.seconds, values.rounds, values.port].map(
  Number,
);
if (!(seconds > 0 && rounds > 0 && port > 0)) giveUp('--seconds, --rounds and --port are numbers');

const { TableName } = INDEXED;
let writes = 0;

async function clusterOf(firstPort: number, flags: readonly string[]): Promise<SoakCluster> {
  const settings = {
    table: 'plain',
    keys: 1,
    valueBytes: 1,
    directory: makeDirectory(values.data),
  };
  const cluster = await SoakCluster.start(
    settings,
    join(import.meta.dirname, '..'),
    firstPort,
    flags,
  );
  const { access } = cluster;
  await access.send(cluster.ports[0] ?? 0, access.call('CreateTable', INDEXED, 'create'));
  return cluster;
}

async function measure({ access, ports }: SoakCluster, load: (typeof LOADS)[number]) {
  const [putMs, queryMs]: [number[], number[]] = [[], []];
  let [loops, stale] = [0, 0];
  const end = performance.now() + 1000 * seconds;
  const connect = async (_: unknown, i: number) => {
    const wire = new Wire(ports[i % ports.length] ?? 0, undefined);
    const timed = async (times: number[], operation: string, parameters: object) => {
      const request = access.call(operation, { TableName, ...parameters }, randomUUID());
      const began = performance.now();
      const { status, body } = await wire.request(request);
      if (status !== 200) giveUp(`${operation}: ${body}`);
      times.push(performance.now() - began);
      return body;
    };
    for (; performance.now() < end; loops++) {
      const tag = { S: `tag ${++writes}` };
      const Item = { pk: { S: `item ${writes % 10_000}` }, tag };
      if (load.puts) await timed(putMs, 'PutItem', { Item });
      if (!load.queries) continue;
      const page = await timed(queryMs, 'Query', {
        IndexName: 'by-tag',
        KeyConditionExpression: 'tag = :tag',
        ExpressionAttributeValues: { ':tag': tag },
      });
      if (load.puts && !page.includes(tag.S)) stale++;
    }
    wire.close();
  };
  await Promise.all(Array.from({ length: load.connections }, connect));
  return [loops / seconds, median(putMs), median(queryMs), (100 * stale) / loops];
}

console.log(`${cpus().length} cores (${cpus()[0]?.model}), Node ${process.version}`);
const clusters = [await clusterOf(port, []), await clusterOf(port + 20, ['--wait-for-indexes'])];
row(['load'], ['a second', 'put p50 ms', 'query p50 ms', '% stale'], COLUMN);
for (const load of LOADS) {
  const figures = clusters.map((): number[][] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [i, cluster] of clusters.entries()) figures[i]?.push(await measure(cluster, load));
  }
  for (const [i, all] of figures.entries()) {
    const medians = [0, 1, 2, 3].map((column) => median(all.map((one) => one[column] ?? 0)));
    const name = `${load.name}, ${load.connections} at once, ${i === 0 ? 'without' : 'with'}`;
    row(
      [name],
      medians.map((one) => (Number.isFinite(one) ? one.toFixed(1) : '')),
      COLUMN,
    );
  }
}
process.exit();

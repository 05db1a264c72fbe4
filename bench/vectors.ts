/** Searches for the best 10 on one node. Times are the node's processor time for one search. */
import { cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { namesOf, someOf } from './harness/options.ts';
import { giveUp, requireTools } from './harness/processes.ts';
import { median } from './harness/ratios.ts';
import { BUILDS, type Build, PUBLISH, Run, SERVERS, TIMING } from './harness/run.ts';
import { figure } from './harness/tables.ts';
import { BATCH } from './load/client.ts';
import { closedLoop, each, latenciesBeside } from './load/loops.ts';
import { anonymousMib } from './soak/vitals.ts';
import { Cluster } from './systems/cluster.ts';
import { until } from './systems/system.ts';
import { bruteForce, DATA_SETS, type DataSet, type Searched } from './vectors/data-sets.ts';
import { Pgvector, POSTGRES } from './vectors/pgvector.ts';
import { createVectorTable, itemWith, listOf, searchOf, VECTOR_TABLE } from './vectors/table.ts';

const QUERIES = 100;
/** The number of queries whose results are compared with brute force. */
const CHECKED = 20;
const HNSW_RECALL = 0.99;
const EF_SEARCH = [10, 15, 20, 25, 30, 40, 60, 80, 120, 200, 400, 1000];

const run = new Run({
  name: 'vectors',
  options: {
    rows: someOf(namesOf(DATA_SETS), ['random', 'shared']),
    keys: 0,
    dimensions: 0,
    'memory-limit': '1GiB',
    filled: '',
    'fill-level': 0,
    neighbour: false,
    vs: someOf(['pgvector'], []),
    ...TIMING,
    seconds: 1,
    ...BUILDS,
    ...PUBLISH,
    ...SERVERS,
  },
});
const { rows, keys, dimensions, filled, neighbour, seconds, vs } = run.options;
const level = run.options['fill-level'];
const flags = ['--memory-limit', run.options['memory-limit']];
if (vs.length > 0) requireTools([POSTGRES]);
const pgvector = vs.length > 0 && (await Pgvector.start(run.directory, run.firstPort()));
const builds = await run.builds();

for (const name of rows) {
  const data = DATA_SETS[name](keys || undefined, dimensions || undefined);
  // Loading takes minutes. It is done once, in formats that both builds can open, and each build gets a copy of its directory.
  const loader = builds.at(level ? 0 : -1) as Build;
  const source = join(filled || run.directory, `${name}-${data.count}x${data.dimensions}`);
  if (!existsSync(source)) await fill(loader, data, source);
  const nodes = builds.map((build) => new Cluster(build, run.directory, 1, flags));
  for (const node of nodes) cpSync(source, directoryOf(node), { recursive: true });
  await Promise.all(nodes.map((node) => node.start()));
  await measure(nodes, data);
  for (const node of nodes) await node.stop().then(() => node.remove());
}
if (pgvector) await pgvector.stop();
await run.finish();

function directoryOf({ nodes }: Cluster): string {
  return nodes[0]?.directory ?? '';
}

async function fill(build: Build, data: DataSet, target: string): Promise<void> {
  const limit = level ? ['--max-level', String(level)] : [];
  const node = await new Cluster(build, run.directory, 1, [...flags, ...limit]).start();
  await createVectorTable(node, data);
  const began = performance.now();
  await each(Math.ceil(data.count / BATCH), 4, (batch) => {
    const ids = Array.from({ length: BATCH }, (_, i) => BATCH * batch + i).filter(
      (id) => id < data.count,
    );
    return node.client.writeBatch(
      VECTOR_TABLE,
      ids.map((id) => itemWith(id, listOf(data.at(id)))),
    );
  });
  await node.drain();
  console.log(`${build.name}: loaded in ${figure((performance.now() - began) / 1000)} s`);
  await node.rest();
  await node.stop();
  const partial = `${target}.partial`;
  rmSync(partial, { recursive: true, force: true });
  cpSync(directoryOf(node), partial, { recursive: true });
  renameSync(partial, target);
  await node.remove();
}

async function search({ client }: Cluster, queries: readonly Float32Array[]): Promise<Searched> {
  const searched: Searched = { found: [], ms: [] };
  for (const request of queries.map(searchOf)) {
    const began = performance.now();
    const response = await client.send('SearchVectors', request);
    searched.ms.push(performance.now() - began);
    searched.found.push(
      Array.from(response.matchAll(/"id":\{"N":"(\d+)"/g), ([, id]) => Number(id)),
    );
  }
  return searched;
}

async function measure(nodes: readonly Cluster[], data: DataSet): Promise<void> {
  const title = `${figure(data.count, 9)} × ${figure(data.dimensions, 4)}, ${data.title}`;
  const queries = Array.from({ length: QUERIES }, (_, i) => data.at(-1 - i));
  const [requests, checked] = [queries.map(searchOf), queries.slice(0, CHECKED)];
  const recallOf = bruteForce(data, checked);
  for (const node of nodes) {
    // The first searches of a large index time out while they fill the cache.
    await until('the cache is filled', () => search(node, checked.slice(0, 1)).then(() => true));
    const recall = recallOf(await search(node, checked));
    if (recall < 1) giveUp(`${node.name} has a recall of ${recall}`);
  }
  let sent = 0;
  const load = ({ client }: Cluster, length: number) =>
    closedLoop(1, length, () =>
      client.send('SearchVectors', requests[sent++ % QUERIES] as string).then(() => 1),
    );
  await run.time(title, nodes, { load });
  run.record(
    title,
    nodes,
    nodes.map(({ pids: [pid = 0] }) => [{ 'MiB of memory': anonymousMib(pid) }]),
  );
  if (pgvector) {
    const { copy, index } = await pgvector.load(data);
    let effort = 0;
    for (effort of EF_SEARCH)
      if (recallOf(await pgvector.search(checked, effort)) >= HNSW_RECALL) break;
    console.log(
      `pgvector: COPY in ${figure(copy)} s, HNSW in ${figure(index)} s, ef_search ${effort}`,
    );
    const subjects = [
      ...nodes.map((node) => ({ name: node.name, search: () => search(node, checked) })),
      { name: 'pgvector, exact', search: () => pgvector.search(checked) },
      { name: 'pgvector, HNSW', search: () => pgvector.search(checked, effort) },
    ];
    await run.compare(title, subjects, async (subject) => {
      const searched = await subject.search();
      return { 'p50 ms': median(searched.ms), recall: recallOf(searched) };
    });
  }
  if (!neighbour) return;
  const get = JSON.stringify({ TableName: VECTOR_TABLE, Key: { id: { N: '0' } } });
  await run.compare('GetItem beside these searches', nodes, (node) =>
    latenciesBeside(load(node, 2 * seconds), () => node.client.send('GetItem', get)),
  );
}

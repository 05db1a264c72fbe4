import { cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { namesOf, someOf } from './harness/options.ts';
import { anonymousMib } from './harness/proc.ts';
import { giveUp } from './harness/processes.ts';
import { BUILDS, type Build, PUBLISH, SERVERS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { figure } from './harness/tables.ts';
import { loopOn, withNeighbour } from './load/loops.ts';
import { Cluster } from './systems/cluster.ts';
import { until } from './systems/system.ts';
import { bruteForce, DATA_SETS, type DataSet } from './vectors/data-sets.ts';
import { createVectorTable, itemWith, listOf, searchOf, VECTOR_TABLE } from './vectors/table.ts';

const QUERIES = 100;
/** The number of queries whose results are compared with brute force. */
const CHECKED = 20;

const DEFAULTS = {
  rows: someOf(namesOf(DATA_SETS)),
  keys: 0,
  dimensions: 0,
  'memory-limit': '1GiB',
  filled: '',
  'fill-level': 0,
  neighbour: false,
  ...TURNS,
  seconds: 1,
  ...BUILDS,
  ...PUBLISH,
  ...SERVERS,
};

export const vectors: Scenario<typeof DEFAULTS> = {
  about: '[Vector search](#vectors) on one node.',
  defaults: DEFAULTS,
  tiny: ['--rows random --keys 500 --dimensions 64 --neighbour --seconds 1 --rounds 1 --warm-up 1'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, keys, dimensions, filled, neighbour } = run.options;
  const level = run.options['fill-level'];
  const flags = ['--memory-limit', run.options['memory-limit']];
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

  async function fill(build: Build, data: DataSet, target: string): Promise<void> {
    const limit = level ? ['--max-level', String(level)] : [];
    const node = await new Cluster(build, run.directory, 1, [...flags, ...limit]).start();
    await createVectorTable(node, data);
    const began = performance.now();
    await node.client.fill(VECTOR_TABLE, data.count, 4, (id) => itemWith(id, listOf(data.at(id))));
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
    const searchesOn = (node: Cluster) =>
      loopOn(node, 1, () =>
        node.client.send('SearchVectors', requests[sent++ % QUERIES] as string).then(() => 1),
      );
    await run.warmUp(nodes.map(searchesOn));
    await run.inTurns(title, nodes.map(searchesOn));
    run.record(
      title,
      nodes,
      nodes.map(({ pids: [pid = 0] }) => [{ 'MiB of memory': anonymousMib(pid) }]),
    );
    if (!neighbour) return;
    const get = JSON.stringify({ TableName: VECTOR_TABLE, Key: { id: { N: '0' } } });
    await run.inTurns(
      'these searches, with the latency of GetItem beside them',
      nodes.map((node) => withNeighbour(searchesOn(node), () => node.client.send('GetItem', get))),
    );
  }
}

function directoryOf({ nodes }: Cluster): string {
  return nodes[0]?.directory ?? '';
}

/** Returns the ids that each search has found. */
async function search({ client }: Cluster, queries: readonly Float32Array[]): Promise<number[][]> {
  const found: number[][] = [];
  for (const request of queries.map(searchOf)) {
    const response = await client.send('SearchVectors', request);
    found.push(Array.from(response.matchAll(/"id":\{"N":"(\d+)"/g), ([, id]) => Number(id)));
  }
  return found;
}

/** `npm run bench -- --vectors`: the best 10 of Fashion-MNIST on one node, beside pgvector. With `--scale`, a larger index alone. */

import { loadavg } from 'node:os';
import { budgetsOf, DEFAULT_MEMORY_LIMIT } from '../../src/base/budgets/index.ts';
import { requireTools } from '../harness/processes.ts';
import type { FlotillaOptions } from '../systems/flotilla.ts';
import { VectorNode } from './flotilla.ts';
import { DIMENSIONS, Images, type Searched, Truth } from './images.ts';
import { Pgvector, POSTGRES } from './pgvector.ts';

const QUERIES = 100;
/** Scans by pgvector, and searches of a larger index, take only the first queries. */
const FEW_QUERIES = 20;
const HNSW_RECALL = 0.99;
const EF_SEARCH = [10, 15, 20, 25, 30, 40, 60, 80, 120, 200, 400];
const READ_MS = 3_000;
const [MIB, GIB] = [1024 ** 2, 1024 ** 3];
/** The cache's overhead for one vector, in addition to a byte for each dimension. */
const CACHED_OVERHEAD_BYTES = 320;

function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(share * values.length)] ?? Number.NaN;
}

const median = (values: readonly number[]) => quantile(values, 0.5);
const shown = (value: number) => Number(value.toPrecision(3));

export async function vectors(
  directory: string,
  ours: FlotillaOptions,
  rounds: number,
  scale: number,
): Promise<void> {
  if (scale === 1) requireTools([POSTGRES]);
  const [images, tests] = [new Images('train'), new Images('t10k')];
  const count = scale === 1 ? QUERIES : FEW_QUERIES;
  const queries = Array.from({ length: count }, (_, i) => tests.at(i));
  if (scale === 1) await compare(directory, ours, rounds, images, queries);
  else await grow(directory, ours, scale, images, queries);
  console.log(`load average of the machine: ${loadavg().map(shown).join(', ')}`);
}

/** Resolves with the seconds until the images can be searched. */
async function load(node: VectorNode, images: Images, from: number, to: number): Promise<number> {
  const [began, cpu] = [performance.now(), node.processorSeconds];
  await node.load(images, from, to);
  const seconds = (performance.now() - began) / 1000;
  const used = shown(node.processorSeconds - cpu);
  console.log(`Flotilla: ${to - from} vectors searchable in ${shown(seconds)} s, ${used} s of CPU`);
  return seconds;
}

/** Prints what some searches have found. Resolves with their median latency and their recall. */
async function measure(name: string, truth: Truth, search: () => Promise<Searched>) {
  const { found, ms } = await search();
  const figures = { ms: median(ms), recall: truth.recall(found) };
  const fastest = shown(Math.min(...ms));
  console.log(
    `${name}: median ${shown(figures.ms)} ms, fastest ${fastest} ms, recall ${figures.recall}`,
  );
  return figures;
}

async function compare(
  directory: string,
  ours: FlotillaOptions,
  rounds: number,
  images: Images,
  queries: readonly Uint8Array[],
): Promise<void> {
  const truth = new Truth(images, images.count, queries);
  const node = await VectorNode.start(directory, ours, DEFAULT_MEMORY_LIMIT / GIB);
  const pgvector = await Pgvector.start(directory, ours.firstPort + 2);
  const results = new Map<string, number[]>();
  const note = (name: string, value: number) =>
    results.set(name, [...(results.get(name) ?? []), value]);
  for (let round = 1; round <= rounds; round++) {
    console.log(`round ${round}`);
    await node.createTable();
    const seconds = await load(node, images, 0, images.count);
    const { copy, index } = await pgvector.load(images);
    console.log(`pgvector: COPY in ${shown(copy)} s, HNSW in ${shown(index)} s`);
    let efSearch = 0;
    for (efSearch of EF_SEARCH)
      if (truth.recall((await pgvector.search(queries, efSearch)).found) >= HNSW_RECALL) break;
    await node.search(queries);
    const exact = await measure('Flotilla', truth, () => node.search(queries));
    const hnsw = await measure(`pgvector, HNSW with ef_search ${efSearch}`, truth, () =>
      pgvector.search(queries, efSearch),
    );
    const scan = await measure('pgvector, exact scan', truth, () =>
      pgvector.search(queries.slice(0, FEW_QUERIES)),
    );
    const alone = quantile(await node.readBeside([], READ_MS), 0.99);
    const beside = quantile(await node.readBeside(queries, READ_MS), 0.99);
    console.log(`p99 of GetItem: ${shown(alone)} ms alone, ${shown(beside)} ms beside searches`);
    note('recall', exact.recall);
    note("median latency ÷ pgvector's exact scan", exact.ms / scan.ms);
    note(`median latency ÷ its HNSW at recall ${HNSW_RECALL}`, exact.ms / hnsw.ms);
    note('time until searchable ÷ its load and HNSW build', seconds / (copy + index));
    note('p99 of GetItem beside searches, ms more', beside - alone);
  }
  console.log('\n| best 10, one warm node | median | rounds |\n| --- | ---: | --- |');
  for (const [name, values] of results)
    console.log(`| ${name} | ${shown(median(values))} | ${values.map(shown).join(', ')} |`);
  await Promise.all([node.stop(), pgvector.stop()]);
}

async function grow(
  directory: string,
  ours: FlotillaOptions,
  scale: number,
  images: Images,
  queries: readonly Uint8Array[],
): Promise<void> {
  const largest = scale * images.count;
  let gib = DEFAULT_MEMORY_LIMIT / GIB;
  while (budgetsOf(gib * GIB).vectorCache < largest * (DIMENSIONS + CACHED_OVERHEAD_BYTES)) gib++;
  const printMemory = ({ peakBytes }: VectorNode, limit: number) =>
    console.log(`most memory: ${Math.round(peakBytes / MIB)} MiB of --memory-limit ${limit}GiB`);
  const node = await VectorNode.start(directory, ours, gib);
  await node.createTable();
  const step = async (from: number, to: number) => {
    await load(node, images, from, to);
    const truth = new Truth(images, to, queries);
    await node.settle();
    await node.warm(images.at(0));
    await node.search(queries);
    const cpu = node.processorSeconds;
    await measure(`${to} vectors`, truth, () => node.search(queries));
    const ms = (1000 * (node.processorSeconds - cpu)) / queries.length;
    console.log(`${shown(ms)} ms of CPU a search`);
    printMemory(node, gib);
    return truth;
  };
  await step(0, images.count);
  const truth = await step(images.count, largest);
  await node.stop();

  console.log('the same index with the default --memory-limit, after a restart');
  const small = await VectorNode.start(directory, ours, DEFAULT_MEMORY_LIMIT / GIB);
  for (let attempt = 0; attempt < 4; attempt++)
    await measure('one search', truth, () => small.search(queries.slice(0, 1))).catch(
      (error: unknown) => console.log(`one search: ${error}`),
    );
  printMemory(small, DEFAULT_MEMORY_LIMIT / GIB);
  await small.stop();
}

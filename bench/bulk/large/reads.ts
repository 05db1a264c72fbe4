/** Consistent reads of random orders, from the disk and from memory, each beside a client that reads one order again and again. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { PAGE_BYTES, randomReadRate } from '../../harness/device.ts';
import { giveUp } from '../../harness/processes.ts';
import { Client } from '../../load/client.ts';
import { closedLoop, each, latenciesBeside } from '../../load/loops.ts';
import { type Scene, TABLE } from './scene.ts';

const CLIENTS = 64;
const SECONDS = 2;
const DEVICE = { depth: 16, ms: 1_000 };
/** The nodes compile their code while they read these few orders. */
const WARM_ORDERS = 1_000;
/** Cold reads end when they may have brought this part of the files into memory. */
const CACHED_SHARE = 1 / 4;

export const COLD = 'reads a second';
export const WARM = 'reads a second from memory';
export const OF_DEVICE = 'reads a second of the device';
export const HOT_KEY = 'p50 of one order ÷ beside reads from memory';
export const ELECTIONS = 'elections';

/** The nodes must have just started with an empty page cache. */
export async function measureReads({
  cluster,
  orders,
  state,
}: Scene): Promise<Record<string, number>> {
  const client = new Client(cluster.running.map(({ port }) => port));
  const read = async (position: number) => {
    const { pk, sk, json } = orders.at(position, position < state.revised);
    const request = JSON.stringify({
      TableName: TABLE,
      Key: { pk: { S: pk }, sk: { S: sk } },
      ConsistentRead: true,
    });
    const response = await client.send('GetItem', request);
    if (!response.includes(json)) giveUp(`${request} returned ${response}`);
    return 1;
  };
  const readAny = (count: number) =>
    read(Math.floor(Math.random() * Math.min(count, orders.count)));
  const measure = async (work: () => Promise<number>) => {
    const began = performance.now();
    const rate = work().then((count) => (1000 * count) / (performance.now() - began));
    const { 'p50 ms': p50 = Number.NaN } = await latenciesBeside(rate, () => read(0));
    return { rate: await rate, p50 };
  };
  const readWarm = () =>
    closedLoop(CLIENTS, 1000 * SECONDS, () => readAny(WARM_ORDERS)).then((turn) => turn.count);
  const file = join(cluster.running[0]?.directory ?? '', 'engine', 'data.mdb');
  const pages = (cluster.running.length * statSync(file).size) / PAGE_BYTES;
  const count = Math.min(Math.ceil(CACHED_SHARE * pages), orders.count);

  const device = await randomReadRate(file, DEVICE.depth, DEVICE.ms);
  await readWarm();
  const terms = await cluster.terms();
  const cold = await measure(() =>
    each(count, CLIENTS, () => readAny(orders.count)).then(() => count),
  );
  const elections = (await cluster.terms()) - terms;
  const warm = await measure(readWarm);
  return {
    [COLD]: cold.rate,
    [WARM]: warm.rate,
    [OF_DEVICE]: device,
    [HOT_KEY]: cold.p50 / warm.p50,
    [ELECTIONS]: elections,
  };
}

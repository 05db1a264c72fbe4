/** Whether the engine's file of one node keeps its size while items of different sizes replace each other. */
import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtempSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Sample } from '../harness/comparison.ts';
import { sleep } from '../harness/proc.ts';
import type { Build } from '../harness/run.ts';
import { BATCH } from '../load/client.ts';
import { each } from '../load/loops.ts';
import { Cluster } from '../systems/cluster.ts';
import { DEFINITION } from '../systems/definitions.ts';

const TableName = 'items';
const [LARGE, SMALL] = [300_000, 4_300];
/** A quiet node has flushed its deletions after this time. */
const FLUSH_MS = 6_500;
/** The file has its full size after this round. */
const SETTLED_ROUND = 3;
const TEXT = randomBytes(300_000).toString('base64');

class Items {
  readonly cluster: Cluster;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  async put(ids: readonly string[], bytes: () => number, more = {}): Promise<void> {
    const itemOf = (id: string) => ({ ...keyOf(id), ...more, text: { S: TEXT.slice(0, bytes()) } });
    await each(Math.ceil(ids.length / BATCH), 2, (i) => {
      const items = ids.slice(i * BATCH, (i + 1) * BATCH).map((id) => JSON.stringify(itemOf(id)));
      return this.cluster.client.writeBatch(TableName, items);
    });
  }

  async add(count: number, bytes: () => number, more = {}): Promise<string[]> {
    const ids = Array.from({ length: count }, () => randomUUID());
    await this.put(ids, bytes, more);
    return ids;
  }

  delete(ids: readonly string[]): Promise<void> {
    return each(ids.length, 32, (i) =>
      this.cluster.client.ask('DeleteItem', { TableName, Key: keyOf(ids[i] ?? '') }),
    );
  }
}

const keyOf = (id: string) => ({ pk: { S: id }, sk: { S: '-' } });
const anySize = () => Math.floor(SMALL * (LARGE / SMALL) ** Math.random());

/** Each mix fills the table, and returns one round, after which the table has about the same size. */
export const MIXES = {
  async scattered(items: Items) {
    let large = await items.add(100, () => LARGE);
    let small = await items.add(20_000, () => SMALL);
    return async () => {
      await items.delete(large);
      await sleep(FLUSH_MS);
      const deleted = new Set(small.filter(() => Math.random() < 0.4));
      await items.delete([...deleted]);
      small = small.filter((id) => !deleted.has(id));
      large = await items.add(large.length, () => LARGE);
      small.push(...(await items.add(deleted.size, () => SMALL)));
    };
  },
  /** An item grows for eight rounds, and then begins again. */
  async growing(items: Items) {
    const ages = await Promise.all(Array.from({ length: 8 }, () => items.add(40, () => SMALL)));
    let round = 0;
    return async () => {
      round++;
      for (const [i, ids] of ages.entries())
        await items.put(
          ids,
          () => (((i + round) % ages.length) + Math.random()) * (LARGE / ages.length),
        );
    };
  },
  async queue(items: Items) {
    const queue = await items.add(1_000, anySize);
    return async () => {
      await items.delete(queue.splice(0, 400));
      queue.push(...(await items.add(400, anySize)));
    };
  },
  async expiry(items: Items) {
    const TimeToLiveSpecification = { Enabled: true, AttributeName: 'until' };
    await items.cluster.client.ask('UpdateTimeToLive', { TableName, TimeToLiveSpecification });
    await items.add(500, anySize);
    return async () => {
      await items.add(400, anySize, { until: { N: `${Math.floor(Date.now() / 1000) + 5}` } });
      await sleep(FLUSH_MS);
    };
  },
};

export async function measureReuse(
  build: Build,
  parent: string,
  mix: keyof typeof MIXES,
  rounds: number,
): Promise<Sample> {
  const cluster = await new Cluster(build, mkdtempSync(join(parent, 'reuse-')), 1).start();
  await cluster.alter('CreateTable', TableName, DEFINITION);
  const file = join(cluster.nodes[0]?.directory ?? '', 'engine', 'data.mdb');
  const play = await MIXES[mix](new Items(cluster));
  const sizes: number[] = [];
  while (sizes.length < rounds) {
    await play();
    sizes.push(Math.round(statSync(file).size / 1e6));
  }
  console.log(`${build.name}, ${mix}: MB after each round: ${sizes.join(' ')}`);
  await cluster.remove();
  const MB = sizes.at(-1) ?? 0;
  return { MB, [`÷ round ${SETTLED_ROUND}`]: MB / (sizes[SETTLED_ROUND - 1] ?? MB) };
}

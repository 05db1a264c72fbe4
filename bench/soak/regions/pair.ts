import { randomInt } from 'node:crypto';
import { forEach } from '../../../src/tools/client/index.ts';
import { sleep } from '../../harness/proc.ts';
import type { Region } from './region.ts';

export const TABLE = 'soak';

const PROBE_MS = 50;
const POLL_MS = 20;
const LAG_MS_MAX = 120_000;
/** Enough probes to reach all shards, since each has another key. */
const DRAIN_PROBES = 32;
const CONTESTED_KEYS = 200;
const IN_FLIGHT = 8;

/** Single requests to the table of two regions. */
export class Pair {
  readonly regions: readonly [Region, Region];
  #probes = 0;

  constructor(regions: readonly [Region, Region]) {
    this.regions = regions;
  }

  /** The regions take turns. */
  at(turn: number): Region {
    return this.regions[turn % 2] as Region;
  }

  async put({ api, name }: Region, key: string, bytes = 0): Promise<void> {
    const v = { S: `${name} ${performance.now()}`.padEnd(bytes, 'x') };
    await api.call('PutItem', { TableName: TABLE, Item: { pk: { S: key }, v } });
  }

  async delete({ api }: Region, key: string): Promise<void> {
    await api.call('DeleteItem', { TableName: TABLE, Key: { pk: { S: key } } });
  }

  async has({ api }: Region, key: string): Promise<boolean> {
    const { Item } = await api.call('GetItem', {
      TableName: TABLE,
      Key: { pk: { S: key } },
      ConsistentRead: true,
    });
    return Item !== undefined;
  }

  /** The number of these items in both regions together. */
  async count(keys: readonly string[]): Promise<number> {
    let found = 0;
    await forEach(keys, IN_FLIGHT, async (key) => {
      for (const region of this.regions) if (await this.has(region, key)) found += 1;
    });
    return found;
  }

  /** The lags of probes that begin at even intervals, in milliseconds. */
  async lags(seconds: number): Promise<number[]> {
    const probes: Promise<number>[] = [];
    for (
      const end = performance.now() + 1000 * seconds;
      performance.now() < end;
      await sleep(PROBE_MS)
    )
      probes.push(this.#probe());
    return Promise.all(probes);
  }

  /** Resolves when writes that follow all earlier ones have arrived. */
  async drain(): Promise<void> {
    await Promise.all(Array.from({ length: DRAIN_PROBES }, () => this.#probe()));
  }

  /** Puts and deletes the same few keys in both regions, until the function that it returns is called. That resolves with the number of writes. */
  contest(): () => Promise<number> {
    let [isStopped, writes] = [false, 0];
    const clients = this.regions.map(async (region) => {
      for (; !isStopped; await sleep(POLL_MS)) {
        const key = `contested-${randomInt(CONTESTED_KEYS)}`;
        await (randomInt(3) === 0 ? this.delete(region, key) : this.put(region, key));
        writes += 1;
      }
    });
    return async () => {
      isStopped = true;
      await Promise.all(clients);
      return writes;
    };
  }

  /** The time from the acknowledgement of a write until a consistent read in the other region has answered with it. */
  async #probe(): Promise<number> {
    const turn = this.#probes++;
    const key = `probe-${turn}`;
    await this.put(this.at(turn), key);
    const began = performance.now();
    while (!(await this.has(this.at(turn + 1), key))) {
      const waitedMs = performance.now() - began;
      if (waitedMs > LAG_MS_MAX) throw new Error(`${key} has not arrived`);
      // Late probes must not become a load of their own.
      await sleep(Math.max(POLL_MS, waitedMs / 10));
    }
    return performance.now() - began;
  }
}

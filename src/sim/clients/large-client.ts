import { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import type { Client } from './client.ts';
import { HotItem } from './hot-item.ts';
import { LargeCaller } from './large-caller.ts';
import { LargeItems } from './large-items.ts';
import { LargeTable } from './large-table.ts';

/**
 * The client's budget in bytes per simulated second, and the number of seconds for which it gets that (`LargeCaller.spentBytes`). This
 * keeps a world affordable.
 */
const BYTES_PER_SECOND = 200_000;
const SECONDS_MAX = 120;

/** A client with a table of its own, which draws the sizes of keys, items, expressions, batches and transactions up to their limits. */
export class LargeClient implements Client {
  readonly caller: LargeCaller;
  readonly table: LargeTable;
  readonly items: LargeItems;
  readonly hot: HotItem;
  readonly #world: World;
  #isPrepared = false;
  /** The time of the first operation. */
  #since: number | undefined;

  constructor(world: World, seed: number) {
    const random = new SimRandom(seed, 'large table');
    this.#world = world;
    this.caller = new LargeCaller(world);
    this.table = new LargeTable(random);
    this.items = new LargeItems(this.caller, this.table);
    this.hot = new HotItem(this.caller, this.table, random);
  }

  /** The length of the JSON of the largest item so far. */
  get itemBytes(): number {
    return Math.max(this.hot.bytes, this.items.largestBytes);
  }

  /** Tries to create the table and the hot item. Resolves with whether both exist. */
  async prepare(random: SimRandom): Promise<boolean> {
    if (this.#isPrepared) return true;
    const isActive = await this.caller.create(this.table.definition, random);
    if (isActive && (await this.hot.create(random))) this.#isPrepared = true;
    return this.#isPrepared;
  }

  async operate(random: SimRandom): Promise<void> {
    const { now } = this.#world.time;
    if (this.#since === undefined) {
      this.#since = now;
      this.caller.spentBytes = 0;
    }
    const seconds = Math.min(SECONDS_MAX, (now - this.#since) / 1000);
    if (this.caller.spentBytes > seconds * BYTES_PER_SECOND) return;
    if (!(await this.prepare(random))) return;
    const { items, hot } = this;
    const single = [() => items.put(random), () => items.update(random)];
    await random.pick<() => Promise<unknown>>([
      ...single,
      ...single,
      ...single,
      () => items.delete(random),
      () => items.get(random),
      () => items.readMany(random),
      () => items.readMany(random),
      () => items.writeBatch(random),
      () => items.transact(random),
      () => hot.update(random.pick([2, 10, 30]), 4, random),
      () => hot.update(random.pick([2, 10, 30]), 4, random),
      () => hot.fail(random.pick([1, 8]), random),
      () => hot.read(random),
    ])();
  }

  /** Reads all items when the world has converged. */
  async readAtRest(random: SimRandom): Promise<void> {
    if (!this.#isPrepared) return;
    if ((await this.hot.read(random)) && (await this.items.readAll(random))) return;
    throw new Error('an item of the large table cannot be read at rest');
  }
}

import type { SimRandom } from '../random.ts';
import type { LargeCaller } from './large-caller.ts';
import { type Attributes, isSame, LARGE_TABLE, type LargeTable } from './large-table.ts';

/** The number of its key, which is above those of the other items. */
export const HOT_NUMBER = 1000;
/** The rest of 400 KB is left for the set of updates. */
const SIZES = [150 * 1024, 300 * 1024, 390 * 1024];
/** An update parses and stores the item, but only the command passes through the log. */
const UPDATE_WEIGHT = 1 / 4;

/**
 * One large item that gets bursts of small updates. Each adds 1 to a counter and its own number to a set, so that every read shows which
 * updates have taken effect and how often (S1).
 */
export class HotItem {
  readonly bytes: number;
  readonly #caller: LargeCaller;
  readonly #address: { readonly TableName: string; readonly Key: Attributes };
  readonly #item: Attributes;
  readonly #acknowledged = new Set<string>();
  readonly #refused = new Set<string>();
  /** The values of the counter that updates have returned. */
  readonly #counts = new Set<number>();
  #updates = 0;

  constructor(caller: LargeCaller, table: LargeTable, random: SimRandom) {
    this.bytes = random.pick(SIZES);
    this.#caller = caller;
    this.#address = { TableName: LARGE_TABLE, Key: table.keyOf(HOT_NUMBER) };
    const plan = { bytes: this.bytes, filling: 'text', indexes: random.below(3) } as const;
    this.#item = table.item(HOT_NUMBER, {}, plan, random);
  }

  /** Resolves with whether the item is known to exist. */
  async create(random: SimRandom): Promise<boolean> {
    const { kind } = await this.#putIfAbsent(this.#item, 'NONE', random);
    return kind === 'done' || kind === 'failed';
  }

  /** Sends `count` updates at once. One in `returnsOnceIn` asks for the whole item. */
  async update(count: number, returnsOnceIn: number, random: SimRandom): Promise<void> {
    this.#caller.spentBytes += UPDATE_WEIGHT * count * this.bytes;
    const update = () => this.#update(random.once(returnsOnceIn), random);
    await Promise.all(Array.from({ length: count }, update));
  }

  /** Sends `count` puts at once whose conditions fail, and which return the item. */
  async fail(count: number, random: SimRandom): Promise<void> {
    const put = async () => {
      const before = [...this.#acknowledged];
      const result = await this.#putIfAbsent(this.#address.Key, 'ALL_OLD', random);
      if (result.kind === 'done') throw new Error('[D1] the hot item was lost');
      if (result.kind === 'failed') this.#check(result.body.Item, before);
    };
    await Promise.all(Array.from({ length: count }, put));
  }

  /** Resolves with whether the item was read. */
  async read(random: SimRandom): Promise<boolean> {
    const before = [...this.#acknowledged];
    const parameters = { ...this.#address, ConsistentRead: true };
    const result = await this.#caller.send('GetItem', parameters, random);
    if (result.kind === 'done') this.#check(result.body.Item, before);
    return result.kind === 'done';
  }

  #putIfAbsent(Item: Attributes, returned: string, random: SimRandom) {
    const parameters = {
      TableName: LARGE_TABLE,
      Item,
      ConditionExpression: 'attribute_not_exists(pk)',
      ReturnValuesOnConditionCheckFailure: returned,
    };
    return this.#caller.send('PutItem', parameters, random);
  }

  async #update(returnsItem: boolean, random: SimRandom): Promise<void> {
    const id = String(++this.#updates);
    const before = returnsItem ? [...this.#acknowledged, id] : [];
    const parameters = {
      ...this.#address,
      UpdateExpression: 'ADD n :one, updates :id',
      ExpressionAttributeValues: { ':one': { N: '1' }, ':id': { NS: [id] } },
      ReturnValues: returnsItem ? 'ALL_NEW' : 'NONE',
    };
    const result = await this.#caller.send('UpdateItem', parameters, random);
    if (result.kind === 'refused') this.#refused.add(id);
    if (result.kind !== 'done') return;
    this.#acknowledged.add(id);
    if (!returnsItem) return;
    const count = this.#check(result.body.Attributes, before);
    if (this.#counts.has(count)) throw new Error(`[D1] two updates have counted to ${count}`);
    this.#counts.add(count);
  }

  /** `before` are the updates that the item must have. Returns the counter. */
  #check(item: Attributes | undefined, before: readonly string[]): number {
    const { n, updates, ...rest } = item ?? {};
    if (!isSame({ M: rest }, { M: this.#item })) throw new Error('[D1] the hot item has changed');
    const count = n && 'N' in n ? Number(n.N) : 0;
    const applied = new Set(updates && 'NS' in updates ? updates.NS : []);
    if (count !== applied.size) {
      throw new Error(`[S1] ${applied.size} updates of the hot item have counted to ${count}`);
    }
    const lost = before.find((id) => !applied.has(id));
    if (lost) throw new Error(`[D1] the acknowledged update ${lost} of the hot item is lost`);
    const done = [...this.#refused].find((id) => applied.has(id));
    if (done) throw new Error(`[S1] the throttled update ${done} of the hot item took effect`);
    return count;
  }
}

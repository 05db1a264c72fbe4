import { type Item, itemName } from '../items.ts';
import type { SimRandom } from '../random.ts';
import { drawSome } from '../random.ts';
import { Histories, type LogicalTime } from './histories.ts';
import { HOT_NUMBER } from './hot-item.ts';
import type { LargeCaller, Result } from './large-caller.ts';
import {
  type Attributes,
  FILLINGS,
  type Filling,
  ITEM_BYTES_MAX,
  type ItemPlan,
  isSame,
  LARGE_TABLE,
  type LargeTable,
  longCondition,
  longUpdate,
  numberOf,
  stringAttribute,
} from './large-table.ts';

const CLIENT = 'large';
const TableName = LARGE_TABLE;
/** As many items as a transaction or a batch may name. Single requests use the first few, so that they meet each other. */
const NUMBERS = Array.from({ length: 100 }, (_, i) => i);
const FEW = 8;
const BATCH_ITEMS_MAX = 25;
const BATCH_ITEM_BYTES = [8 * 1024, 40 * 1024, 40 * 1024, ITEM_BYTES_MAX];
/** A little less than the 4 MB of a transaction, which include its keys and expressions. */
export const TRANSACTION_BYTES = 4_000_000;
/** An item is in fewer indexes if its copies would be larger than this together. It is enough for 400 KB in all 20. */
const COPIES_BYTES_MAX = 21 * ITEM_BYTES_MAX;

interface Version {
  readonly number: number;
  readonly item: Attributes;
  /** The length of the JSON of all its copies. */
  readonly bytes: number;
}

/**
 * The items of the large table apart from the hot one. Each is a register with the value `v`, whose history must be linearizable (D1). Its
 * attribute `put` names the put that made it, and the rest of it must be what that put has sent.
 */
export class LargeItems {
  /** The length of the JSON of the largest item that was sent. */
  largestBytes = 0;
  readonly #caller: LargeCaller;
  readonly #table: LargeTable;
  readonly #histories = new Histories();
  /** Keyed by the attribute `put`. */
  readonly #versions = new Map<string, Version>();
  /** The last version that was sent for each number. */
  readonly #latest = new Map<number, Version>();

  constructor(caller: LargeCaller, table: LargeTable) {
    this.#caller = caller;
    this.#table = table;
  }

  faults(): string[] {
    return this.#histories.faults();
  }

  async put(random: SimRandom, number = random.below(FEW), plan = this.#plan(random)) {
    const version = this.#version(number, plan, random);
    const condition = random.once(3) ? longCondition() : undefined;
    const ReturnValues = random.pick(['NONE', 'ALL_OLD']);
    const parameters = {
      TableName,
      Item: version.item,
      ReturnValues,
      ConditionExpression: condition?.expression,
      ExpressionAttributeValues: condition?.values,
    };
    const calledAt = this.#histories.nextTime();
    const result = await this.#caller.send('PutItem', parameters, random);
    if (result.kind === 'failed') throw new Error('a true condition of 4 KB has failed');
    if (result.kind === 'done' && ReturnValues === 'ALL_OLD') {
      this.#saw(number, result.body.Attributes, calledAt);
    }
    this.#wrote(number, stringAttribute(version.item, 'v'), result.kind, calledAt);
  }

  /** A small command that rewrites the item and its entries in all indexes. */
  async update(random: SimRandom, number = random.below(FEW)): Promise<void> {
    const latest = this.#latest.get(number);
    this.#caller.spentBytes += latest?.bytes ?? 0;
    const v = this.#value();
    const expression = 'SET v = :v, ranking = :ranking';
    const ReturnValues = random.pick(['NONE', 'ALL_OLD', 'ALL_NEW']);
    const parameters = {
      TableName,
      Key: this.#table.keyOf(number),
      UpdateExpression: random.once(3) ? longUpdate(expression) : expression,
      // An item of 400 KB has no room for another attribute.
      ConditionExpression: 'attribute_exists(ranking)',
      ExpressionAttributeValues: {
        ':v': { S: v },
        ':ranking': this.#table.ranking(random.below(1000)),
      },
      ReturnValues,
      ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
    };
    const calledAt = this.#histories.nextTime();
    const result = await this.#caller.send('UpdateItem', parameters, random);
    if (result.kind === 'failed') return this.#saw(number, result.body.Item, calledAt);
    if (result.kind === 'done' && ReturnValues !== 'NONE') {
      this.#saw(number, result.body.Attributes, calledAt);
    }
    this.#wrote(number, v, result.kind, calledAt);
  }

  async delete(random: SimRandom): Promise<void> {
    const number = random.below(FEW);
    const parameters = { TableName, Key: this.#table.keyOf(number), ReturnValues: 'ALL_OLD' };
    const calledAt = this.#histories.nextTime();
    const result = await this.#caller.send('DeleteItem', parameters, random);
    if (result.kind === 'done') this.#saw(number, result.body.Attributes, calledAt);
    this.#wrote(number, '', result.kind, calledAt);
  }

  /** If an item is returned as unprocessed, it is not known whether it was written. */
  async writeBatch(random: SimRandom, bytes = random.pick(BATCH_ITEM_BYTES)): Promise<void> {
    const versions = this.#several(BATCH_ITEMS_MAX, bytes, random);
    const puts = versions.map(({ item }) => ({ PutRequest: { Item: item } }));
    const calledAt = this.#histories.nextTime();
    const parameters = { RequestItems: { [TableName]: puts } };
    const result = await this.#caller.send('BatchWriteItem', parameters, random);
    const left = result.kind === 'done' ? result.body.UnprocessedItems?.[TableName] : undefined;
    const unknown = (left ?? []).map(({ PutRequest }) => numberOf(PutRequest.Item));
    for (const { number, item } of versions) {
      const kind = unknown.includes(number) ? 'unknown' : result.kind;
      this.#wrote(number, stringAttribute(item, 'v'), kind, calledAt);
    }
  }

  async transact(
    random: SimRandom,
    total = random.pick([TRANSACTION_BYTES / 4, TRANSACTION_BYTES]),
  ): Promise<void> {
    const count = random.pick([2, 10, NUMBERS.length]);
    const bytes = Math.floor(total / count);
    const versions = this.#several(count, Math.min(bytes, ITEM_BYTES_MAX), random);
    const parameters = {
      TransactItems: versions.map(({ item }) => ({ Put: { TableName, Item: item } })),
      ClientRequestToken: random.once(2) ? this.#value() : undefined,
    };
    const calledAt = this.#histories.nextTime();
    const { kind } = await this.#caller.send('TransactWriteItems', parameters, random);
    for (const { number, item } of versions)
      this.#wrote(number, stringAttribute(item, 'v'), kind, calledAt);
  }

  /** Resolves with whether the item was read. */
  async get(random: SimRandom, number = random.below(FEW)): Promise<boolean> {
    const parameters = { TableName, Key: this.#table.keyOf(number), ConsistentRead: true };
    const calledAt = this.#histories.nextTime();
    const result = await this.#caller.send('GetItem', parameters, random);
    if (result.kind === 'done') this.#saw(number, result.body.Item, calledAt);
    return result.kind === 'done';
  }

  /** Reads a full batch, or the first page of a scan or of a query of a local index. */
  async readMany(random: SimRandom): Promise<void> {
    const [operation, parameters] = this.#readOfMany(random);
    const calledAt = this.#histories.nextTime();
    const result = await this.#caller.send(operation, parameters, random);
    if (result.kind !== 'done') return;
    for (const item of result.body.Items ?? result.body.Responses?.[TableName] ?? []) {
      if (numberOf(item) !== HOT_NUMBER) this.#saw(numberOf(item), item, calledAt);
    }
  }

  /** Resolves with whether all items that were ever sent could be read. */
  async readAll(random: SimRandom): Promise<boolean> {
    for (const number of this.#latest.keys()) if (!(await this.get(random, number))) return false;
    return true;
  }

  #readOfMany(random: SimRandom): [operation: string, parameters: object] {
    const read = { TableName, ConsistentRead: true };
    if (random.once(4)) {
      const Keys = NUMBERS.map((number) => this.#table.keyOf(number));
      return ['BatchGetItem', { RequestItems: { [TableName]: { Keys, ConsistentRead: true } } }];
    }
    const { locals } = this.#table;
    if (locals.length === 0 || random.once(2)) {
      const { expression, values } = longCondition();
      return ['Scan', { ...read, FilterExpression: expression, ExpressionAttributeValues: values }];
    }
    const query = {
      IndexName: `local-${random.below(locals.length)}`,
      Select: 'ALL_ATTRIBUTES',
      KeyConditionExpression: 'pk = :pk',
      ExpressionAttributeValues: { ':pk': this.#table.keyOf(random.below(FEW)).pk },
    };
    return ['Query', { ...read, ...query }];
  }

  #plan(random: SimRandom): ItemPlan {
    const bytes = random.pick([20 * 1024, random.below(ITEM_BYTES_MAX), ITEM_BYTES_MAX]);
    const filling = random.pick<Filling>(['text', 'maps', 'set', ...FILLINGS]);
    const inflation = filling === 'escapes' || filling === 'booleans' ? 8 : 1;
    let indexes = random.pick([0, 1, 20, 20]);
    while (inflation * bytes * this.#table.copies(indexes) > COPIES_BYTES_MAX) indexes--;
    return { bytes, filling, indexes };
  }

  /** Versions of different items for one request. They are in indexes only if they are small. */
  #several(count: number, bytes: number, random: SimRandom): Version[] {
    const indexes = count * bytes <= 1024 * 1024 ? random.pick([1, 2]) : 0;
    const plan = { bytes, filling: 'text', indexes } as const;
    const numbers = drawSome(NUMBERS.slice(0, Math.max(count, 2 * FEW)), count, random);
    return numbers.map((number) => this.#version(number, plan, random));
  }

  #version(number: number, plan: ItemPlan, random: SimRandom): Version {
    const v = { S: this.#value() };
    const item = this.#table.item(number, { v, put: v }, plan, random);
    const { length } = JSON.stringify(item);
    this.largestBytes = Math.max(this.largestBytes, length);
    const bytes = length * this.#table.copies(plan.indexes);
    const version = { number, item, bytes };
    this.#versions.set(v.S, version);
    this.#latest.set(number, version);
    this.#caller.spentBytes += bytes;
    return version;
  }

  /** All values have one length, so that an update leaves the size of an item as it is. */
  #value(): string {
    return String(this.#histories.uniqueNumber()).padStart(8, '0');
  }

  #saw(number: number, item: Attributes | undefined, calledAt: LogicalTime): void {
    if (item) {
      const sent = this.#versions.get(stringAttribute(item, 'put'))?.item ?? {};
      const fixed = ({ v: _, ranking: __, ...M }: Attributes) => ({ M });
      if (numberOf(item) !== number || !isSame(fixed(item), fixed(sent))) {
        throw new Error(`[D1] the large item ${number} is not as any put has sent it`);
      }
    }
    const register = item && ({ v: { S: stringAttribute(item, 'v') } } as unknown as Item);
    this.#histories.saw(CLIENT, historyName(number), register, calledAt);
  }

  /** A write that was refused is left out, so that the history is not linearizable if it is ever read. */
  #wrote(number: number, value: string, kind: Result['kind'], calledAt: LogicalTime): void {
    if (kind === 'refused') return;
    const input = { kind: 'put', value } as const;
    this.#histories.wrote(CLIENT, historyName(number), input, kind === 'done', calledAt);
  }
}

function historyName(number: number): string {
  return `${itemName('register', number)} of the large table`;
}

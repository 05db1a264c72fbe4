import { utf8Text } from '../../base/bytes/index.ts';
import { increment } from '../counts.ts';
import { indexDefinition, tableDefinition } from '../definitions.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import type { Client } from './client.ts';
import {
  type Ending,
  isAnswered,
  isDone,
  parsed,
  type Requests,
  tableStatusIn,
} from './requests.ts';

const TableName = 'expiring';
/** Items have the same time in both attributes, and the table changes between them. */
const ATTRIBUTES = ['expires', 'until'] as const;
const ITEMS_MAX = 24;
const TEN_YEARS = 10 * 365 * 86_400;
/** No item that is to expire lives longer, in seconds. */
const LIFE_SECONDS_MAX = 6;

/** An item whose last write is known. `second` is undefined if it must never expire. */
interface KnownItem {
  readonly pk: string;
  readonly second: number | undefined;
}

/**
 * A client whose items expire, unless it refreshes them at about that moment. Now and then it switches time to live off and on. An item may
 * be missing only if the clocks of two nodes have reached its time (X1, X2). Several operations may be in flight, each with its own item.
 */
export class ExpiryClient implements Client {
  readonly #world: World;
  readonly #requests: Requests;
  /** The items for which no request is in flight. An item is abandoned when the outcome of a write is unknown. */
  readonly #items: KnownItem[] = [];
  #keys = 0;
  #hasTable = false;
  #mayBeOff = true;
  #wasAlone = false;
  /** How often an item was found to have expired, and how often one was refreshed after its time. */
  readonly counts = new Map<string, number>();

  constructor(world: World, requests: Requests) {
    this.#world = world;
    this.#requests = requests;
  }

  async operate(random: SimRandom): Promise<void> {
    this.#wasAlone ||= this.#world.map?.nodes.length === 1;
    if (!this.#hasTable) return this.#create(random);
    if (random.once(this.#mayBeOff ? 10 : 150)) return this.#switch(random);
    if (random.below(ITEMS_MAX) >= this.#items.length) return this.#put(random);
    const [item] = this.#items.splice(random.below(this.#items.length), 1) as [KnownItem];
    return random.once(3) ? this.#read(item, random) : this.#refresh(item, random);
  }

  async readAtRest(random: SimRandom): Promise<void> {
    for (const item of this.#items.splice(0)) await this.#read(item, random);
  }

  async #create(random: SimRandom): Promise<void> {
    const table = tableDefinition(TableName, { pk: 'S', owner: 'S' }, ['pk'], {
      GlobalSecondaryIndexes: [indexDefinition('owners', ['owner'])],
    });
    await this.#send('CreateTable', random, table);
    const found = await this.#send('DescribeTable', random, {});
    if (!isDone(found)) return this.#requests.sleep(1_000);
    this.#hasTable ||= tableStatusIn(found) === 'ACTIVE';
  }

  async #switch(random: SimRandom): Promise<void> {
    const set = (AttributeName: string, Enabled: boolean) =>
      this.#send('UpdateTimeToLive', random, {
        TimeToLiveSpecification: { AttributeName, Enabled },
      });
    this.#mayBeOff = true;
    for (const attribute of ATTRIBUTES) await set(attribute, false);
    if (random.once(3)) return;
    this.#mayBeOff = !isDone(await set(random.pick(ATTRIBUTES), true));
  }

  async #put(random: SimRandom): Promise<void> {
    const pk = `item ${this.#keys++}`;
    const { second, value } = this.#draw(random);
    const Item = {
      pk: { S: pk },
      owner: { S: `${random.below(3)}` },
      expires: value,
      until: value,
    };
    if (isDone(await this.#send('PutItem', random, { Item }))) this.#items.push({ pk, second });
  }

  async #refresh(item: KnownItem, random: SimRandom): Promise<void> {
    const { second, value } = this.#draw(random);
    const update = {
      Key: { pk: { S: item.pk } },
      UpdateExpression: 'SET expires = :time, #until = :time',
      ConditionExpression: 'attribute_exists(pk)',
      ExpressionAttributeNames: { '#until': 'until' },
      ExpressionAttributeValues: { ':time': value },
    };
    const TransactItems = [{ Update: { TableName, ...update } }];
    const ending = await (random.once(3)
      ? this.#requests.call('TransactWriteItems', { TransactItems }, random)
      : this.#send('UpdateItem', random, update));
    if (ending === 'refused') this.#items.push(item);
    if (!isAnswered(ending)) return;
    if (ending.error === undefined) {
      if (this.#isOver(item)) increment(this.counts, 'ttl: an item was refreshed after its time');
      this.#items.push({ pk: item.pk, second });
    } else if (utf8Text(ending.body).includes('ConditionalCheckFailed')) this.#isGone(item);
  }

  async #read(item: KnownItem, random: SimRandom): Promise<void> {
    const Key = { pk: { S: item.pk } };
    const ending = await this.#send('GetItem', random, { Key, ConsistentRead: true });
    if (isAnswered(ending) && !parsed<{ readonly Item?: object }>(ending).Item) this.#isGone(item);
    else this.#items.push(item);
  }

  /** Most items live for some seconds. The others have values that must not expire. */
  #draw(random: SimRandom): { readonly second: number | undefined; readonly value: object } {
    const now = Math.floor(this.#world.time.wall / 1000);
    const second = now - 1 + random.below(LIFE_SECONDS_MAX + 1);
    if (!random.once(4)) return { second, value: { N: `${second}` } };
    const never = [now + TEN_YEARS, now - TEN_YEARS, 1000 * now].map((n) => ({ N: `${n}` }));
    return { second: undefined, value: random.pick([...never, { S: `${now}` }, { NULL: true }]) };
  }

  #isOver({ second }: KnownItem, aheadMs = 0): boolean {
    return second !== undefined && 1000 * second <= this.#world.time.wall + aheadMs;
  }

  #isGone(item: KnownItem): void {
    const errors = this.#world.allMachines.map(({ mostAheadMs }) => mostAheadMs);
    const aheadMs = errors.sort((a, b) => b - a)[this.#wasAlone ? 0 : 1] ?? 0;
    increment(this.counts, 'ttl: an item expired');
    if (this.#isOver(item, aheadMs)) return;
    const due = item.second === undefined ? 'never' : `at ${1000 * item.second}`;
    throw new Error(`[X2] ${item.pk} expires ${due}, and is gone at ${this.#world.time.wall}`);
  }

  #send(operation: string, random: SimRandom, parameters: object): Promise<Ending> {
    return this.#requests.call(operation, { TableName, ...parameters }, random);
  }
}

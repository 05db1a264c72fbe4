import { utf8Text } from '../../src/base/bytes/index.ts';
import { isAnswered, Requests } from '../../src/sim/clients/requests.ts';
import { SimRandom, type World } from '../../src/sim/index.ts';

const CLIENTS = 8;
const KEYS_PER_CLIENT = 64;
const PAUSE_MS = 100;

/** The values that an item may have: from the last one that was acknowledged to the last one that was sent. */
interface Bounds {
  least: number;
  most: number;
}

/** Clients that raise the values of their own items through random nodes, and read them back through others. */
export class Clients {
  readonly requests: Requests;
  /** One line for each response that cannot be right. */
  readonly mistakes: string[] = [];
  acknowledged = 0;
  readonly #world: World;
  readonly #table: string;
  readonly #items = new Map<string, Bounds>();
  readonly #random = new SimRandom(1, 'clients');
  #loops: Promise<unknown> = Promise.resolve();
  #isOver = false;

  constructor(world: World, table: string) {
    this.#world = world;
    this.#table = table;
    this.requests = new Requests(world);
  }

  /** The number of items that certainly exist. */
  get items(): number {
    return [...this.#items.values()].filter(({ least }) => least > 0).length;
  }

  /** Repeats a request until it has a response, which must not be an error. */
  ask<Body>(operation: string, parameters: object): Promise<Body> {
    return this.requests.bodyOf<Body>(operation, parameters, this.#random);
  }

  start(): void {
    this.#loops = Promise.all(Array.from({ length: CLIENTS }, (_, client) => this.#run(client)));
  }

  /** Ends the load, and compares each item and its entries in the indexes with what was acknowledged. */
  async finish(indexes: readonly { readonly name: string; readonly key: string }[]): Promise<void> {
    this.#isOver = true;
    await this.#loops;
    const check = async (key: string) => {
      const value = await this.#read(key);
      if (value === 0) return;
      for (const { name, key: attribute } of indexes) {
        const { Count } = await this.ask<{ Count: number }>('Query', {
          TableName: this.#table,
          IndexName: name,
          KeyConditionExpression: `${attribute} = :value`,
          ExpressionAttributeValues: { ':value': { S: `${key} ${value}` } },
        });
        if (Count !== 1) this.mistakes.push(`${name} has ${Count} entries for ${key} ${value}`);
      }
    };
    await Promise.all([...this.#items.keys()].map(check));
  }

  async #run(client: number): Promise<void> {
    const random = new SimRandom(client, 'large cluster');
    while (!this.#isOver) {
      const key = `${client}-${random.below(KEYS_PER_CLIENT)}`;
      const bounds = this.#items.get(key) ?? { least: 0, most: 0 };
      this.#items.set(key, bounds);
      const value = ++bounds.most;
      const [v, entry] = [{ N: `${value}` }, { S: `${key} ${value}` }];
      const put = {
        TableName: this.#table,
        Item: { pk: { S: key }, v, a: entry, b: entry },
        // A put whose outcome was unknown may still arrive.
        ConditionExpression: 'attribute_not_exists(v) OR v <= :v',
        ExpressionAttributeValues: { ':v': v },
      };
      const ending = await this.requests.call('PutItem', put, random);
      if (isAnswered(ending) && ending.error !== undefined)
        this.mistakes.push(`the put of ${key} ${value} got ${utf8Text(ending.body)}`);
      else if (isAnswered(ending)) {
        bounds.least = value;
        this.acknowledged++;
      }
      await this.#read(key);
      await this.requests.sleep(PAUSE_MS);
    }
  }

  async #read(key: string): Promise<number> {
    const get = { TableName: this.#table, Key: { pk: { S: key } }, ConsistentRead: true };
    const bounds = this.#items.get(key) as Bounds;
    const { Item } = await this.ask<{ Item?: { v: { N: string } } }>('GetItem', get);
    const value = Number(Item?.v.N ?? 0);
    if (value < bounds.least || value > bounds.most) {
      const at = Math.round(this.#world.time.now);
      this.mistakes.push(`${key} has ${value} at ${at} ms, not ${bounds.least} to ${bounds.most}`);
    }
    bounds.least = value;
    return value;
  }
}

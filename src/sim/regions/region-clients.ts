import { wait } from '../../base/ports/index.ts';
import type { SimRandom } from '../random.ts';
import type { RegionWorlds } from './region-worlds.ts';
import type { RegionWrite, WriteLedger } from './write-ledger.ts';

export const TABLE = 'global';
/**
 * The number of keys that clients use at a time, and the interval at which that window advances by one key. Later writes thus do not cover
 * up a mistake.
 */
const KEYS_IN_USE = 8;
const KEY_MS = 300;
export const LIFE_SECONDS_MAX = 6;
const KINDS = ['put', 'put', 'update', 'batch', 'transaction'] as const;

type Attributes = Readonly<Record<string, object>>;

/** Clients in every region, which write to the same keys: singly, in batches and in transactions. */
export class RegionClients {
  /** The regions whose replicas are members of the global table. */
  readonly regions = new Set<string>();
  readonly #worlds: RegionWorlds;
  readonly #ledger: WriteLedger;
  readonly #random: SimRandom;
  readonly #running: Promise<void>[] = [];
  #values = 0;
  #isStopped = false;

  constructor(worlds: RegionWorlds, ledger: WriteLedger, random: SimRandom) {
    this.#worlds = worlds;
    this.#ledger = ledger;
    this.#random = random;
  }

  start(): void {
    for (const region of this.#worlds.worlds.keys())
      this.#running.push(this.#run(region), this.#run(region));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #run(region: string): Promise<void> {
    const random = this.#random;
    while (!this.#isStopped) {
      const kind = random.pick(KINDS);
      if (this.regions.has(region))
        await (kind === 'transaction'
          ? this.#transact(region)
          : kind === 'batch'
            ? this.#batch(region)
            : this.#write(region, kind));
      await wait(this.#worlds.time, random.between(0, 500));
    }
  }

  async #write(region: string, kind: 'put' | 'update'): Promise<void> {
    const write = this.#begin(region, this.#key());
    const { Key, Item } = this.#inputOf(write);
    const [operation, change] = !Item
      ? ['DeleteItem', { Key }]
      : kind === 'put'
        ? ['PutItem', { Item }]
        : ['UpdateItem', updateTo(Item)];
    const input = { TableName: TABLE, ...change, ReturnValues: 'ALL_OLD' };
    const { error, body } = await this.#worlds.call<{ Attributes?: { v: { S: string } } }>(
      region,
      operation,
      input,
    );
    if (!error)
      Object.assign(write, { ended: this.#worlds.time.now, replaced: body.Attributes?.v.S });
  }

  async #transact(region: string): Promise<void> {
    const writes = this.#beginSome(region);
    const TransactItems = writes.map((write) => ({
      [write.value === undefined ? 'Delete' : 'Put']: { TableName: TABLE, ...this.#inputOf(write) },
    }));
    const { error } = await this.#worlds.call(region, 'TransactWriteItems', { TransactItems });
    if (!error) for (const write of writes) write.ended = this.#worlds.time.now;
  }

  async #batch(region: string): Promise<void> {
    const writes = this.#beginSome(region);
    const requests = writes.map((write) => ({
      [write.value === undefined ? 'DeleteRequest' : 'PutRequest']: this.#inputOf(write),
    }));
    const { error, body } = await this.#worlds.call<{ UnprocessedItems?: object }>(
      region,
      'BatchWriteItem',
      { RequestItems: { [TABLE]: requests } },
    );
    if (error || TABLE in (body.UnprocessedItems ?? {})) return;
    for (const write of writes) write.ended = this.#worlds.time.now;
  }

  #beginSome(region: string): RegionWrite[] {
    return [...new Set([this.#key(), this.#key(), this.#key()])].map((key) =>
      this.#begin(region, key),
    );
  }

  #key(): string {
    const newest = KEYS_IN_USE + Math.floor(this.#worlds.time.now / KEY_MS);
    return `k${newest - this.#random.below(this.#random.once(6) ? newest : KEYS_IN_USE)}`;
  }

  #begin(region: string, key: string): RegionWrite {
    const random = this.#random;
    const last = this.#ledger.writesOf(key).findLast((write) => write.region === region);
    // Writing the same value again often changes nothing in its own region.
    const isRepeated = last && !last.expires && random.once(4);
    const value = isRepeated ? last.value : random.once(3) ? undefined : `v${++this.#values}`;
    const expires = !isRepeated && value !== undefined && random.once(4);
    return this.#ledger.add({ key, region, value, expires, began: this.#worlds.time.now });
  }

  #inputOf({ key, value, expires }: RegionWrite): { Key?: Attributes; Item?: Attributes } {
    const pk = { S: key };
    if (value === undefined) return { Key: { pk } };
    const due = Math.floor(this.#worlds.time.wall / 1000) + this.#random.below(LIFE_SECONDS_MAX);
    const number = Number(value.slice(1));
    const Item = {
      pk,
      v: { S: value },
      kind: { S: value.slice(-1) },
      shape: { L: [{ N: `${number % 7}` }, { N: `${number}.5` }] },
      // The names differ between items, so that these have several layouts.
      nested: {
        M: {
          [`n${number % 3}`]: { L: [{ M: { of: { S: value } } }, { NS: ['-1', `${number}`] }] },
          7: { NULL: true },
        },
      },
      ...(expires && { due: { N: `${due}` } }),
    };
    return { Item };
  }
}

/** The parameters of an UpdateItem that leaves this item, whatever was there before. */
function updateTo({ pk, ...attributes }: Attributes): object {
  const names = Object.keys(attributes);
  const removal = 'due' in attributes ? '' : ' REMOVE due';
  return {
    Key: { pk },
    UpdateExpression: `SET ${names.map((name) => `#${name} = :${name}`).join(', ')}${removal}`,
    ExpressionAttributeNames: Object.fromEntries(names.map((name) => [`#${name}`, name])),
    ExpressionAttributeValues: Object.fromEntries(
      names.map((name) => [`:${name}`, attributes[name]]),
    ),
  };
}

import type { SimRandom } from '../random.ts';
import type { RegionWorlds } from './region-worlds.ts';
import type { RegionWrite, WriteLedger } from './write-ledger.ts';

export const TABLE = 'global';
/** Clients use so many keys at a time, and move on by one key in so many milliseconds. Later writes thus do not cover up a mistake. */
const KEYS_IN_USE = 8;
const KEY_MS = 300;
export const LIFE_SECONDS_MAX = 6;

/** Clients in every region, which put, delete and transact on the same keys. */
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
      if (this.regions.has(region))
        await (random.once(5) ? this.#transact(region) : this.#write(region));
      await new Promise<void>((resolve) =>
        this.#worlds.time.after(random.between(0, 500), resolve),
      );
    }
  }

  async #write(region: string): Promise<void> {
    const write = this.#begin(region, this.#key());
    const input = { ...this.#inputOf(write), ReturnValues: 'ALL_OLD' };
    const operation = write.value === undefined ? 'DeleteItem' : 'PutItem';
    const { error, body } = await this.#worlds.call<{ Attributes?: { v: { S: string } } }>(
      region,
      operation,
      input,
    );
    if (!error)
      Object.assign(write, { ended: this.#worlds.time.now, replaced: body.Attributes?.v.S });
  }

  async #transact(region: string): Promise<void> {
    const writes = [...new Set([this.#key(), this.#key(), this.#key()])].map((key) =>
      this.#begin(region, key),
    );
    const TransactItems = writes.map((write) => ({
      [write.value === undefined ? 'Delete' : 'Put']: this.#inputOf(write),
    }));
    const { error } = await this.#worlds.call(region, 'TransactWriteItems', { TransactItems });
    if (!error) for (const write of writes) write.ended = this.#worlds.time.now;
  }

  #key(): string {
    const newest = KEYS_IN_USE + Math.floor(this.#worlds.time.now / KEY_MS);
    return `k${newest - this.#random.below(this.#random.once(6) ? newest : KEYS_IN_USE)}`;
  }

  #begin(region: string, key: string): RegionWrite {
    const random = this.#random;
    const last = this.#ledger.of(key).findLast((write) => write.region === region);
    // The same value again often changes nothing in its own region.
    const isRepeated = last && !last.expires && random.once(4);
    const value = isRepeated ? last.value : random.once(3) ? undefined : `v${++this.#values}`;
    const expires = !isRepeated && value !== undefined && random.once(4);
    return this.#ledger.add({ key, region, value, expires, began: this.#worlds.time.now });
  }

  #inputOf({ key, value, expires }: RegionWrite): object {
    const pk = { S: key };
    if (value === undefined) return { TableName: TABLE, Key: { pk } };
    const due = Math.floor(this.#worlds.time.wall / 1000) + this.#random.below(LIFE_SECONDS_MAX);
    const Item = {
      pk,
      v: { S: value },
      kind: { S: value.slice(-1) },
      ...(expires && { due: { N: `${due}` } }),
    };
    return { TableName: TABLE, Item };
  }
}

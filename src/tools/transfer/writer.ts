import { type ApiRefusal, Backoff, isRefusal } from '../client/index.ts';
import { membersOf, objectsOf } from '../formats/index.ts';
import type { Table } from './table.ts';

const BATCH_WRITES_MAX = 25;
/** In characters, each of which has at most three bytes. A request may have 16 MB. */
const BATCH_LENGTH_MAX = 2_000_000;
const BATCHES_IN_FLIGHT = 16;
const CONFLICTS = ['TransactionConflict', 'ReplicatedWriteConflict'];

/** A write of BatchWriteItem in JSON, from the JSON of an item or a key. */
export const putOf = (item: string): string => `{"PutRequest":{"Item":${item}}}`;
export const deleteOf = (key: string): string => `{"DeleteRequest":{"Key":${key}}}`;

/** The table does not take the write at this position. */
export interface RefusedWrite {
  readonly at: number;
  readonly reason: string;
}

/** Writes to a table in batches. A batch that is throttled keeps its place while it backs off, so that the rate falls to what the table takes. */
export class Writer {
  readonly #table: Table;
  readonly #waiting: (() => void)[] = [];
  #free = BATCHES_IN_FLIGHT;
  #failure: { readonly error: unknown } | undefined;

  constructor(table: Table) {
    this.#table = table;
  }

  /** The writes of all calls that are in flight must have different keys, since they take effect in any order. */
  async write(writes: readonly string[]): Promise<RefusedWrite[]> {
    const batches: Promise<RefusedWrite[]>[] = [];
    for (let from = 0, to = 0; from < writes.length; from = to) {
      for (
        let length = 0;
        to < writes.length && to - from < BATCH_WRITES_MAX && length < BATCH_LENGTH_MAX;
        to++
      )
        length += (writes[to] as string).length;
      batches.push(this.#inTurn(writes.slice(from, to), from));
    }
    return (await Promise.all(batches)).flat();
  }

  async #inTurn(batch: readonly string[], at: number): Promise<RefusedWrite[]> {
    if (--this.#free < 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      if (this.#failure) throw this.#failure.error;
      return await this.#bisecting(batch, at);
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    } finally {
      this.#free++;
      this.#waiting.shift()?.();
    }
  }

  /** One bad write refuses its whole batch. */
  async #bisecting(batch: readonly string[], at: number): Promise<RefusedWrite[]> {
    try {
      await this.#send(batch);
      return [];
    } catch (error) {
      if (!isRefusal(error, 'Validation', 'ItemCollectionSizeLimitExceeded')) throw error;
      if (batch.length === 1) return [{ at, reason: (error as ApiRefusal).reason }];
      const half = batch.length >> 1;
      const first = await this.#bisecting(batch.slice(0, half), at);
      return [...first, ...(await this.#bisecting(batch.slice(half), at + half))];
    }
  }

  async #send(batch: readonly string[]): Promise<void> {
    const { client, name } = this.#table;
    let backoff = new Backoff(client.retries);
    for (let left = batch; ; ) {
      client.retries.stopping?.throwIfAborted();
      const input = `{"RequestItems":{${JSON.stringify(name)}:[${left.join(',')}]}}`;
      const { UnprocessedItems } = await client.call('BatchWriteItem', input, ...CONFLICTS);
      const unprocessed = objectsOf(membersOf(UnprocessedItems)[name]);
      if (unprocessed.length === 0) return;
      if (unprocessed.length < left.length) backoff = new Backoff(client.retries);
      left = unprocessed.map((write) => JSON.stringify(write));
      if (!(await backoff.pause())) throw new Error(`the table ${name} throttles all writes`);
    }
  }
}

import { Semaphore } from '../../base/budgets/index.ts';
import type { ApiClient } from './api-client.ts';
import { type ApiRefusal, isRefusal } from './errors.ts';
import { OutcomeUnknownError } from './write-age.ts';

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
  readonly refusal: ApiRefusal;
}

/** Writes to a table in batches. A batch that is throttled keeps its place while it backs off, so that the rate falls to what the table takes. */
export class BatchWriter {
  readonly #client: ApiClient;
  readonly #name: string;
  readonly #inFlight: Semaphore;
  readonly #isOnlyWriter: boolean;
  #failure: { readonly error: unknown } | undefined;

  /** If nobody else writes to the table, a batch can undo nothing, and is repeated however old it is. */
  constructor(
    client: ApiClient,
    table: string,
    { inFlightMax = BATCHES_IN_FLIGHT, isOnlyWriter = false } = {},
  ) {
    this.#isOnlyWriter = isOnlyWriter;
    this.#client = client;
    this.#name = table;
    this.#inFlight = new Semaphore(inFlightMax);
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
      const [batch, at] = [writes.slice(from, to), from];
      batches.push(this.#inFlight.run(() => this.#bisecting(batch, at)));
    }
    return (await Promise.all(batches)).flat();
  }

  /** One bad write refuses its whole batch. After any other failure, nothing more is sent. */
  async #bisecting(batch: readonly string[], at: number): Promise<RefusedWrite[]> {
    if (this.#failure) throw this.#failure.error;
    try {
      await this.#send(batch);
      return [];
    } catch (error) {
      if (!isRefusal(error, 'Validation', 'ItemCollectionSizeLimitExceeded')) {
        this.#failure ??= { error };
        throw error;
      }
      if (batch.length === 1) return [{ at, refusal: error as ApiRefusal }];
      const half = batch.length >> 1;
      const first = await this.#bisecting(batch.slice(0, half), at);
      return [...first, ...(await this.#bisecting(batch.slice(half), at + half))];
    }
  }

  /** Unprocessed items form a different request, so they are sent in a new call with a new invocation id. */
  async #send(batch: readonly string[]): Promise<void> {
    type Output = { UnprocessedItems?: Record<string, object[]> };
    const [client, name] = [this.#client, this.#name];
    let backoff = client.backoff();
    for (let left = batch; ; ) {
      client.retries.stopping?.throwIfAborted();
      const input = `{"RequestItems":{${JSON.stringify(name)}:[${left.join(',')}]}}`;
      const output = await client
        .call<Output>('BatchWriteItem', input, ...CONFLICTS)
        .catch(async (error: unknown) => {
          const mayRepeat = this.#isOnlyWriter && error instanceof OutcomeUnknownError;
          if (!mayRepeat || !(await backoff.pause())) throw error;
        });
      if (!output) continue;
      const unprocessed = Object.values(output.UnprocessedItems ?? {}).flat();
      if (unprocessed.length === 0) return;
      if (unprocessed.length < left.length) backoff = client.backoff();
      left = unprocessed.map((write) => JSON.stringify(write));
      if (!(await backoff.pause())) throw new Error(`the table ${name} throttles all writes`);
    }
  }
}

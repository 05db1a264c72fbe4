import type { GroupState } from './group-state.ts';

/** Less than this is not worth waking a group for, in bytes. It expires with the next write. */
const SWEPT_BYTES_MIN = 64 * 1024;

/** The responses that a group keeps for one table so that writes take effect once (S1), in bytes. Small responses are left out. */
export interface TableResponses {
  /** In memory, until their routers have acknowledged them. */
  readonly unreleasedBytes: number;
  /** On disk, for as long as an SDK may retry. */
  readonly retainedBytes: number;
  /** The part of `retainedBytes` by which responses exceed `ORDINARY_RESPONSE_BYTES`. */
  readonly excessBytes: number;
}

type Stores = Pick<GroupState, 'sessions' | 'retries' | 'retried' | 'tokens' | 'ledger'>;

/** The sizes of everything that a group keeps for retries. Reading them changes nothing. */
export class StoredResponses {
  readonly #group: Stores;

  constructor(group: Stores) {
    this.#group = group;
  }

  /** The responses of writes that wait for their routers, in memory. */
  get unreleasedBytes(): number {
    return this.#group.sessions.size.bytes;
  }

  /** The locks and outcomes of transactions, in memory. */
  get transactionBytes(): number {
    return this.#group.ledger.bytes;
  }

  /** The responses and tokens that wait for retries of SDKs, on disk. */
  get retainedBytes(): number {
    return this.#group.retries.storedBytes + this.#group.tokens.storedBytes;
  }

  /** Their number. */
  get retained(): number {
    return this.#group.retries.count + this.#group.tokens.count;
  }

  /** The number of items whose calls are remembered as retried (S8). */
  get retried(): number {
    return this.#group.retried.count;
  }

  sizesOf(table: number): TableResponses {
    const { sessions, retries } = this.#group;
    return { unreleasedBytes: sessions.largeBytesOf(table), ...retries.outcomesOf(table) };
  }

  /** Whether an entry with this session time would free enough to be worth proposing. */
  haveExpired(time: number): boolean {
    const { sessions, retries, retried, tokens } = this.#group;
    const bytes = [sessions, retries, retried, tokens].reduce(
      (sum, store) => sum + store.expiredBytes(time),
      0,
    );
    return bytes >= SWEPT_BYTES_MIN;
  }
}

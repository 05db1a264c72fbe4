import type { GroupState } from './group-state.ts';

/** Less than this is not worth waking a group for, in bytes. It expires with the next write. */
const SWEPT_BYTES_MIN = 64 * 1024;

/** The responses that a group keeps for one table so that writes take effect once (S1), in bytes. Small responses are left out. */
export interface TableResponses {
  /** In memory, until their routers have said that they received them. */
  readonly unreleasedBytes: number;
  /** On disk, for as long as an SDK may retry. */
  readonly retainedBytes: number;
  /** The part of `retainedBytes` by which responses exceed `ORDINARY_RESPONSE_BYTES`. */
  readonly excessBytes: number;
}

/** The sizes of everything that a group keeps for retries. Reading them changes nothing. */
export class StoredResponses {
  readonly #group: Pick<GroupState, 'sessions' | 'retries' | 'tokens' | 'ledger'>;

  constructor(group: Pick<GroupState, 'sessions' | 'retries' | 'tokens' | 'ledger'>) {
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

  of(table: number): TableResponses {
    const { sessions, retries } = this.#group;
    return { unreleasedBytes: sessions.largeBytesOf(table), ...retries.outcomesOf(table) };
  }

  /** Whether an entry with this session time would free enough to be worth proposing. */
  haveExpired(time: number): boolean {
    const { sessions, retries, tokens } = this.#group;
    const bytes =
      sessions.expiredBytes(time) + retries.expiredBytes(time) + tokens.expiredBytes(time);
    return bytes >= SWEPT_BYTES_MIN;
  }
}

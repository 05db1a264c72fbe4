import { jsonLengthOf, type StoredItem } from '../../../state/item/index.ts';
import type { Call } from '../call.ts';

/** A batch with a longer body takes several milliseconds to encode, and as many to send. Bytes. */
const LARGE_BYTES = 512 * 1024;

export function isLargeBatch({ body }: Call): boolean {
  return body.length > LARGE_BYTES;
}

/** Gives each member of a large batch its own turn of the event loop, so that other requests are served in between (E9). */
export class BatchTurns {
  readonly #call: Call;
  #last: Promise<void> | undefined;

  /** Must be called before the operation has returned its promise, since the body is gone afterwards. */
  constructor(call: Call) {
    this.#call = call;
    if (isLargeBatch(call)) this.#last = Promise.resolve();
  }

  /** Does the work for all members at once, unless the batch is large. */
  async together<Member, Result>(
    members: readonly Member[],
    work: (some: readonly Member[]) => Promise<Result[]>,
  ): Promise<Result[]> {
    if (!this.#last) return work(members);
    return (await this.map(members, (member) => work([member]))).flat() as Result[];
  }

  /** Does the work for one member after the other, and stops at the first that throws. */
  async each<Member, Result>(
    members: readonly Member[],
    work: (member: Member, i: number) => Result,
  ): Promise<Result[]> {
    if (!this.#last) return members.map(work);
    const results: Result[] = [];
    for (const [i, member] of members.entries()) {
      await this.#call.database.nextTurn();
      results.push(work(member, i));
    }
    return results;
  }

  /** Begins the work for the members in their order, without waiting for the end of one before the next. */
  map<Member, Result>(
    members: readonly Member[],
    work: (member: Member, i: number) => Result | Promise<Result>,
  ): Promise<Result[]> {
    return Promise.all(
      members.map((member, i) => {
        if (!this.#last) return work(member, i);
        this.#last = this.#last.then(() => this.#call.database.nextTurn());
        return this.#last.then(() => work(member, i));
      }),
    );
  }
}

/** Spreads the projection of the items that a batch has read over turns of the event loop (E9). A wide item takes tens of milliseconds. */
export class ResponseTurns {
  readonly #database: Call['database'];
  #bytes = 0;
  #turn: Promise<void> | undefined;

  constructor({ database }: Call) {
    this.#database = database;
  }

  /** Returns the turn in which the item may be decoded, or undefined if that is the current one. */
  turnFor(item: StoredItem | undefined): Promise<void> | undefined {
    if (this.#bytes > LARGE_BYTES) {
      this.#bytes = 0;
      this.#turn = Promise.resolve(this.#turn).then(() => this.#database.nextTurn());
    }
    this.#bytes += item ? jsonLengthOf(item) : 0;
    return this.#turn;
  }
}

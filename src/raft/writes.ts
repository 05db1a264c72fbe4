import { broken } from './invariant.ts';
import type { HardState, Index, Message } from './types.ts';

interface Write {
  readonly number: number;
  readonly hardState: HardState | undefined;
  /** The last index that this write makes durable and that has not been replaced since; 0 for none. */
  lastIndex: Index;
  readonly bytes: number;
  /** Messages that must not be sent before this write is durable. */
  readonly messages: Message[];
  next: Write | undefined;
}

/** The effects of all writes up to a completed one. */
export interface Completed {
  readonly hardState: HardState | undefined;
  readonly lastIndex: Index;
  /** The messages that may be sent now. */
  readonly messages: readonly Message[];
}

/**
 * The writes that the host has taken and has not reported as durable yet, oldest first.
 *
 * When a write completes, only those of its entries count as durable that have not been replaced meanwhile (L5). It is not enough
 * to compare index and term at that time. An entry may be written, truncated by one leader, and written again for the next one. The
 * first write would then confirm an entry that the truncation has just removed from the disk. Therefore, a truncation lowers the
 * last index of every write in flight, and nothing raises it again.
 */
export class Writes {
  #oldest: Write | undefined;
  #newest: Write | undefined;
  #issued = 0;
  #completed = 0;
  #bytes = 0;

  get inFlight(): number {
    return this.#issued - this.#completed;
  }

  /** The size of the entries that are not durable yet, in bytes, with a fixed overhead for each. */
  get bytes(): number {
    return this.#bytes;
  }

  issue(hardState: HardState | undefined, lastIndex: Index, bytes: number): number {
    const number = ++this.#issued;
    this.#bytes += bytes;
    const write = { number, hardState, lastIndex, bytes, messages: [], next: undefined };
    if (this.#newest) this.#newest.next = write;
    else this.#oldest = write;
    this.#newest = write;
    return number;
  }

  /** Keeps messages until the newest write in flight is durable. */
  hold(messages: readonly Message[]): void {
    const newest = this.#newest;
    if (newest === undefined) throw broken('no write to wait for', { messages: messages.length });
    for (const message of messages) newest.messages.push(message);
  }

  truncateFrom(index: Index): void {
    for (let write = this.#oldest; write; write = write.next) {
      write.lastIndex = Math.min(write.lastIndex, index - 1);
    }
  }

  complete(number: number): Completed {
    if (!(number > this.#completed && number <= this.#issued)) {
      throw broken('write completed that is not in flight', {
        number,
        completed: this.#completed,
        issued: this.#issued,
      });
    }
    this.#completed = number;
    let hardState: HardState | undefined;
    let lastIndex = 0;
    const messages: Message[] = [];
    for (let write = this.#oldest; write && write.number <= number; write = this.#oldest) {
      this.#oldest = write.next;
      write.next = undefined;
      this.#bytes -= write.bytes;
      hardState = write.hardState ?? hardState;
      lastIndex = Math.max(lastIndex, write.lastIndex);
      for (const message of write.messages) messages.push(message);
    }
    if (!this.#oldest) this.#newest = undefined;
    return { hardState, lastIndex, messages };
  }
}

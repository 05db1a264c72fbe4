import type { Random } from '../../../base/ports/index.ts';
import type { GroupId } from '../../../state/controller/index.ts';
import type { StoragePlace } from '../../../state/item/index.ts';
import type { Attempt, GroupReply, LowWatermark } from '../../../state/store/index.ts';
import { randomRouterId } from '../group-session.ts';
import type { RetryState } from '../retry-state.ts';

/** A group counts as silent when a request has found no leader of it for this long, in milliseconds. */
const SILENT_MS = 500;

/**
 * The state that the transactions of one router share: the numbers of their attempts, their logical time, and which groups are unreachable.
 */
export class CoordinatorState {
  /** Groups that did not answer lately. A transaction that needs one of them would keep its other items locked until it is back. */
  readonly silent = new Set<GroupId>();
  readonly #router: number;
  #next = 1;
  /** Insertion order is ascending, so the first is the lowest. */
  readonly #open = new Set<number>();
  #age = 0;

  constructor(random: Random) {
    this.#router = randomRouterId(random);
  }

  /**
   * The age of a new transaction. This is a Lamport clock that passes the age of every transaction which waits where this router prepares,
   * so that each of them becomes the oldest in the end, whatever the clocks of the machines show (T6).
   */
  newAge(): number {
    return ++this.#age;
  }

  begin(age: number, places: readonly StoragePlace[]): Attempt {
    const sequence = this.#next++;
    this.#open.add(sequence);
    return { router: this.#router, sequence, age, places };
  }

  /** Must be called when the router needs no more votes of the attempt. */
  end({ sequence }: Attempt): void {
    this.#open.delete(sequence);
  }

  floor(): LowWatermark {
    const [sequence = this.#next] = this.#open;
    return { router: this.#router, sequence };
  }

  hear(group: GroupId, reply: GroupReply, attempts: RetryState): void {
    if (reply.kind === 'votes') this.#age = Math.max(this.#age, reply.age);
    if (reply.kind !== 'unknown' && reply.kind !== 'not-leader') this.silent.delete(group);
    else if (attempts.ageMs >= SILENT_MS) this.silent.add(group);
  }
}

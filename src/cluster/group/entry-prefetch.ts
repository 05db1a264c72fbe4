import type { Entry, Index } from '../../raft/index.ts';
import type { ReplicaState, Wanted } from '../../storage/engine/index.ts';
import type { Backlog } from './backlog.ts';
import type { StateMachine } from './state-machine.ts';

/**
 * The maximum number of keys that are prefetched ahead of the next entry to apply. It is enough to keep the disk busy, and little to decode
 * in one turn.
 */
const AHEAD_MAX = 256;

/**
 * Prefetches the keys that committed entries will read from the disk, for many entries at once (E12). They are still applied one
 * after the other, each on the state that the one before has left.
 */
export class EntryPrefetch {
  readonly #state: ReplicaState;
  readonly #machine: StateMachine;
  readonly #backlog: Backlog;
  readonly #schedule: () => void;
  /** The entries that were prefetched and are not applied, in order. Each counts as at least one key. */
  readonly #ahead = new Map<Index, { readonly keys: number; fetches: number }>();
  #keys = 0;
  /** The entry whose ranges have been asked for. */
  #ranged: Index = 0;

  constructor(state: ReplicaState, machine: StateMachine, backlog: Backlog, schedule: () => void) {
    this.#state = state;
    this.#machine = machine;
    this.#backlog = backlog;
    this.#schedule = schedule;
  }

  /** Whether the first entry of the backlog has to wait for the disk. The replica is scheduled when it can continue. */
  holds(first: Entry): boolean {
    if (this.#keys > 0) this.#forgetBefore(first.index);
    if (this.#state.isCold) this.#lookAhead(first);
    return this.isWaiting;
  }

  /** Whether a fetch for the first entry of the backlog is in flight. */
  get isWaiting(): boolean {
    if (this.#keys === 0) return false;
    return (this.#ahead.get(this.#backlog.first?.index ?? 0)?.fetches ?? 0) > 0;
  }

  #forgetBefore(first: Index): void {
    for (const [index, { keys }] of this.#ahead) {
      if (index >= first) return;
      this.#ahead.delete(index);
      this.#keys -= keys;
    }
  }

  #lookAhead(first: Entry): void {
    while (this.#keys < AHEAD_MAX) {
      const entry = this.#backlog.at(this.#ahead.size);
      if (!entry) break;
      const wanted = entry.kind === 'normal' ? (this.#machine.keysOf?.(entry.data) ?? []) : [];
      const keys = Math.max(1, wanted.length);
      this.#ahead.set(entry.index, { keys, fetches: 0 });
      this.#keys += keys;
      this.#fetch(entry.index, wanted);
    }
    // The start of a range depends on the preceding entries.
    if (first.kind !== 'normal' || this.#ranged === first.index) return;
    this.#ranged = first.index;
    this.#fetch(first.index, this.#machine.rangesOf?.(first.data) ?? []);
  }

  #fetch(index: Index, wanted: readonly Wanted[]): void {
    const ahead = this.#ahead.get(index);
    if (!ahead || wanted.length === 0) return;
    const done = () => {
      if (--ahead.fetches === 0 && this.#backlog.first?.index === index) this.#schedule();
    };
    if (this.#state.prefetch(wanted, 'log', done) === 'fetching') ahead.fetches++;
  }
}

import { SequenceMap } from '../../base/collections/index.ts';
import { invariant } from '../../base/invariant/index.ts';
import { ATTEMPT_MS, TICK_MS } from '../../base/timing/index.ts';
import type { Index, Term } from '../../raft/index.ts';

/**
 * The outcome of a proposal.
 *
 * - `applied`: the entry was applied, and `result` is that of the state machine.
 * - `not-leader`, `overloaded`: the proposal was refused, and nothing was done.
 * - `unknown`: leadership was lost meanwhile, or it took too long. The entry may still be applied.
 */
export type ProposalResult =
  | { readonly kind: 'applied'; readonly result: Uint8Array }
  | { readonly kind: 'not-leader' | 'overloaded' | 'unknown' };

/** A proposal that is not applied after this many ticks is answered with `unknown`, since a full or stalled disk may never recover. */
const PROPOSAL_TICKS_MAX = ATTEMPT_MS / TICK_MS;

interface Proposal {
  readonly term: Term;
  readonly since: number;
  readonly settle: (result: ProposalResult) => void;
}

/** The proposals in flight, by the index that Raft gave them. */
export class Proposals {
  readonly #byIndex = new SequenceMap<Proposal>();
  #ticks = 0;

  get isEmpty(): boolean {
    return this.#byIndex.size === 0;
  }

  /** For how many ticks the oldest proposal has waited; 0 if there is none. */
  get waitedTicks(): number {
    const oldest = this.#byIndex.lowest;
    return oldest === undefined ? 0 : this.#ticks - (this.#byIndex.get(oldest) as Proposal).since;
  }

  add(index: Index, term: Term, settle: (result: ProposalResult) => void): void {
    this.#byIndex.set(index, { term, since: this.#ticks, settle });
  }

  tick(): void {
    this.#ticks++;
    while (this.waitedTicks >= PROPOSAL_TICKS_MAX) {
      this.#byIndex.take(this.#byIndex.lowest as Index)?.settle({ kind: 'unknown' });
    }
  }

  /** The entry at `index` was applied. If it has another term, it has replaced the proposal, which is lost permanently. */
  applied(index: Index, term: Term, result: Uint8Array): void {
    const proposal = this.#byIndex.take(index);
    proposal?.settle(proposal.term === term ? { kind: 'applied', result } : { kind: 'not-leader' });
  }

  abandon(): void {
    const all = this.#byIndex.entries();
    for (const [index] of all) this.#byIndex.take(index);
    for (const [, { settle }] of all) settle({ kind: 'unknown' });
  }
}

type SettleRead = (confirmed: boolean) => void;

/** A read that has no read index after this many ticks is rejected, since its message was lost or there is no leader. */
const ROUND_TICKS_MAX = 10;

/** A read whose index is not applied after this many ticks is rejected. Another replica has applied more, at least the leader. */
const APPLY_TICKS_MAX = 3;

interface ReadIndexRound {
  readonly term: Term;
  readonly since: number;
  readonly reads: SettleRead[];
}

/**
 * The reads in flight (R6). The reads of one turn are confirmed together, and are served when the replica has applied their read
 * index.
 */
export class Reads {
  /** The number of reads in all three stages. */
  #count = 0;
  #gathering: SettleRead[] = [];
  readonly #asked = new SequenceMap<ReadIndexRound>();
  #confirmed: { readonly index: Index; readonly since: number; readonly reads: SettleRead[] }[] =
    [];
  #nextContext: number;
  #ticks = 0;
  /** Reads have waited for this index for too long. */
  #missed: Index = 0;

  /** Contexts count up from a random number. Otherwise, a response to a request from before a restart could be mistaken for a new one. */
  constructor(firstContext: number) {
    this.#nextContext = firstContext;
  }

  add(settle: SettleRead): void {
    this.#count++;
    this.#gathering.push(settle);
  }

  /**
   * Whether a new read would probably wait too long, since the state has not reached an index for which earlier reads timed out.
   */
  isBehind(applied: Index): boolean {
    return applied < this.#missed;
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** Asks for one read index for all reads that were added since the last call. `ask` returns false if there is no replica to ask. */
  ask(term: Term, ask: (context: number) => boolean): void {
    if (this.isEmpty || this.#gathering.length === 0) return;
    const reads = this.#gathering;
    this.#gathering = [];
    const context = this.#nextContext++;
    if (ask(context)) this.#asked.set(context, { term, since: this.#ticks, reads });
    else this.#settle(reads, false);
  }

  /**
   * Rejects reads that were requested in an earlier term. The leader of that term does not lead any more, and its response is
   * ignored.
   */
  onTerm(term: Term): void {
    if (!this.isEmpty) this.#rejectWhile((asked) => asked.term !== term);
  }

  /** Begins with the oldest. */
  #rejectWhile(isLost: (asked: ReadIndexRound) => boolean): void {
    for (let context = this.#asked.lowest; context !== undefined; context = this.#asked.lowest) {
      const asked = this.#asked.get(context) as ReadIndexRound;
      if (!isLost(asked)) return;
      this.#asked.take(context);
      this.#settle(asked.reads, false);
    }
  }

  onReadState(context: number, index: Index, rejected: boolean): void {
    const asked = this.#asked.take(context);
    if (!asked) return;
    if (rejected) this.#settle(asked.reads, false);
    else this.#confirmed.push({ index, since: this.#ticks, reads: asked.reads });
  }

  onApplied(applied: Index): void {
    if (this.isEmpty || this.#confirmed.length === 0) return;
    const ready = this.#confirmed.filter(({ index }) => index <= applied);
    if (ready.length === 0) return;
    this.#confirmed = this.#confirmed.filter(({ index }) => index > applied);
    for (const { reads } of ready) this.#settle(reads, true);
  }

  /** Rejects all reads that wait to be applied, since applying has stopped for a long time. Other replicas can serve them. */
  stopWaiting(): void {
    const waiting = this.#confirmed;
    if (waiting.length === 0) return;
    this.#confirmed = [];
    for (const { reads } of waiting) this.#settle(reads, false);
  }

  tick(): void {
    this.#ticks++;
    if (this.isEmpty) return;
    this.#rejectWhile(({ since }) => this.#ticks - since >= ROUND_TICKS_MAX);
    const late = this.#confirmed.filter(({ since }) => this.#ticks - since >= APPLY_TICKS_MAX);
    if (late.length === 0) return;
    this.#confirmed = this.#confirmed.filter((read) => !late.includes(read));
    for (const { index, reads } of late) {
      this.#missed = Math.max(this.#missed, index);
      this.#settle(reads, false);
    }
  }

  abandon(): void {
    const asked = this.#asked.entries();
    const reads = [
      ...this.#gathering,
      ...asked.flatMap(([, { reads }]) => reads),
      ...this.#confirmed.flatMap((confirmed) => confirmed.reads),
    ];
    this.#gathering = [];
    for (const [context] of asked) this.#asked.take(context);
    this.#confirmed = [];
    this.#settle(reads, false);
  }

  #settle(reads: readonly SettleRead[], confirmed: boolean): void {
    this.#count -= reads.length;
    invariant(this.#count >= 0, 'a read is settled twice');
    for (const settle of reads) settle(confirmed);
  }
}

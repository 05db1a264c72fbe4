import { InvariantError } from '../../../base/invariant/index.ts';
import type { Timer } from '../../../base/ports/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import { type GroupId, type NodeName, recordWith } from '../../../state/controller/index.ts';
import type { StoragePlace } from '../../../state/item/index.ts';
import {
  type Attempt,
  type BackupMark,
  decisionOf,
  decodeResult,
  encodeCommand,
  FORGOTTEN,
  type GroupReply,
  type LowWatermark,
  markIn,
  type SettleStep,
  type Vote,
} from '../../../state/store/index.ts';
import type { ClusterClient } from '../cluster-client.ts';
import type { OwnWrites } from '../own-writes.ts';
import { RETRY, type RetryDecision, STALE } from '../retried-request.ts';
import type { RetryState } from '../retry-state.ts';
import { handleRefusal } from '../shard-request.ts';
import type { Written } from '../types.ts';
import { writtenIn } from './answers.ts';
import { DONE, type Placed, scatterGather } from './scatter-gather.ts';

// In classic two-phase commit, only the coordinator knows the outcome, and its death leaves the items locked. They cannot simply be
// freed after a timeout, since the coordinator may already have told its client that the transaction has committed. Here the votes
// themselves are the outcome: an attempt is committed exactly when all its items are prepared (T2). Each lock names all items of its
// attempt, so any node that meets one can collect the votes (T3).
//
// Merely reading them would not do, because an item without a vote may get its `prepare` a moment later. A recovery therefore sends the
// step `refuse` through the log of each item's group. An item that has a vote keeps it, and any other one is refused for good. For
// example, a router dies when item A is prepared and the `prepare` for B is on its way. If that reaches B's log before the `refuse`,
// the recovery finds both items prepared and commits. Otherwise B is refused, the late `prepare` changes nothing, and the recovery
// aborts.
//
// Votes never turn from yes to no while the outcome is open, so the router and any number of recoveries come to the same decision. It
// is thus safe to recover an attempt whose router is alive, and timeouts only decide who waits how long. A commit ends with the step
// `close`, once all items have confirmed it. Only then may the groups forget it (state/store/ledger/ledger.ts).

/**
 * How long a step waits for others with which it can share an entry of the log, in milliseconds. Locks are held meanwhile, except before
 * `close`.
 */
const GATHER_MS = 1;
const CLOSE_GATHER_MS = 100;
/** The fixed cost of a step, which is added to the size of the items that it replaces and installs. */
const STEP_BYTES = 2_048;
const UNKNOWN_ITEM_BYTES = 128 * 1024;

interface Step extends SettleStep, Placed {
  /** Called once. Without a confirmation in time, `isConfirmed` is false. Only `refuse` has a vote. */
  end: ((isConfirmed: boolean, vote?: Vote) => void) | undefined;
}

/** The parts that a router adds to the settling of its own attempts. */
export interface Owner {
  readonly ownWrites: OwnWrites;
  floor(): LowWatermark;
}

/** Resolves attempts, for their router or in its place. The steps of many attempts go to a group together. */
export class TransactionResolver {
  readonly #client: ClusterClient;
  readonly #owner: Owner | undefined;
  #steps: Step[] = [];
  #timer: Timer | undefined;
  #isUrgent = false;

  constructor(client: ClusterClient, owner?: Owner) {
    this.#client = client;
    this.#owner = owner;
  }

  /** Must be called after a change of the map. */
  onMap(): void {
    if (this.#steps.some((step) => this.#isAwaited(step))) this.#send();
  }

  /** Determines or forces the outcome of an attempt, and sends it to all participants. Does nothing if too few of them answer. */
  async recover(attempt: Attempt): Promise<void> {
    const votes = attempt.places.map((): Vote | undefined => undefined);
    await this.refuse(attempt, votes);
    const decision = decisionOf(votes);
    if (decision === 'commit') await this.commit(attempt, markIn(votes), writtenIn(votes));
    else if (decision === 'abort') await this.abort(attempt, votes);
  }

  /** Asks for a refusal of the items whose votes are not known, and fills these in. Resolves as soon as the attempt cannot commit. */
  refuse(attempt: Attempt, votes: (Vote | undefined)[]): Promise<void> {
    return new Promise((resolve) => {
      const unknown = [...votes.keys()].filter((position) => !votes[position]);
      let left = unknown.length;
      if (left === 0) resolve();
      for (const position of unknown) {
        this.#add('refuse', attempt, position, 0, (_, vote) => {
          votes[position] = vote;
          if (--left === 0 || decisionOf(votes) === 'abort') resolve();
        });
      }
    });
  }

  /** Resolves with true if the log of every item has taken a refusal in time. Reads through this node then reach those entries. */
  refuseAll(attempt: Attempt): Promise<boolean> {
    return this.#broadcast('refuse', attempt, [...attempt.places.keys()]);
  }

  /**
   * Resolves with true if all items have confirmed the commit in time. Until then the outcome stays with every item. `outcomes` are
   * those of the actions, if they are known.
   */
  async commit(
    attempt: Attempt,
    mark: BackupMark | undefined,
    outcomes?: readonly Written[],
  ): Promise<boolean> {
    const all = [...attempt.places.keys()];
    const sizes =
      outcomes?.map(({ sizeBefore, sizeAfter }) => sizeBefore + sizeAfter) ??
      all.map(() => UNKNOWN_ITEM_BYTES);
    const isConfirmed = await this.#broadcast('commit', attempt, all, sizes, mark);
    if (isConfirmed) for (const position of all) this.#add('close', attempt, position, 0);
    return isConfirmed;
  }

  /** Frees the items that are prepared, or may be. */
  async abort(attempt: Attempt, votes: readonly (Vote | undefined)[]): Promise<void> {
    const held = [...votes.keys()].filter((i) => (votes[i]?.kind ?? 'prepared') === 'prepared');
    if (held.length > 0) await this.#broadcast('abort', attempt, held);
  }

  /** Sends the steps that free locks now, so that they share a write of the logs with the next messages. */
  hurry(): void {
    if (this.#isUrgent) this.#send();
  }

  /** Resolves with true when all items have confirmed the step. */
  #broadcast(
    kind: Step['kind'],
    attempt: Attempt,
    positions: readonly number[],
    sizes?: readonly number[],
    mark?: BackupMark,
  ): Promise<boolean> {
    return new Promise((resolve) => {
      let left = positions.length;
      const end = (isConfirmed: boolean) => {
        if (!isConfirmed || --left === 0) resolve(isConfirmed);
      };
      for (const i of positions) this.#add(kind, attempt, i, sizes?.[i] ?? 0, end, mark);
    });
  }

  #add(
    kind: Step['kind'],
    { router, sequence, places }: Attempt,
    position: number,
    size: number,
    end?: Step['end'],
    mark?: BackupMark,
  ): void {
    const id = { router, sequence, position };
    const place = places[position] as StoragePlace;
    const step = { kind, id, place, mark, bytes: STEP_BYTES + size, end };
    this.#steps.push(step);
    if (this.#isUrgent || (this.#timer && !this.#isAwaited(step))) return;
    this.#isUrgent = this.#isAwaited(step);
    this.#timer?.cancel();
    const delayMs = this.#isUrgent ? GATHER_MS : CLOSE_GATHER_MS;
    this.#timer = this.#client.clock.after(delayMs, () => this.#send());
  }

  /** Only the deletion of its table waits for a `close` (T9). */
  #isAwaited({ kind, place }: Step): boolean {
    if (kind !== 'close') return true;
    return recordWith(this.#client.cluster.map.tables, place.table)?.status === 'DELETING';
  }

  #send(): void {
    const client = this.#client;
    const all = this.#steps;
    this.#steps = [];
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isUrgent = false;
    const floors = this.#owner ? [this.#owner.floor()] : [];
    void scatterGather(client, all, {
      until: client.time.now() + REQUEST_TIMEOUT_MS,
      send(group, steps, attempts) {
        if (client.cluster.isStopped) return DONE;
        // To the group, this is a sender that dies between two of its messages.
        if (client.buggify('router: a transaction is left unsettled')) return DONE;
        const command = encodeCommand({ kind: 'settle', steps, floors });
        return client.sendToLeader({ kind: 'propose', group, command }, attempts);
      },
      handleReply: (reply, group, steps, attempts) =>
        this.#handleReply(reply, group, steps, attempts),
      gone(steps) {
        for (const step of steps) finish(step, true, FORGOTTEN);
      },
    }).then(() => {
      for (const step of all) finish(step, false);
    });
  }

  #handleReply(
    reply: GroupReply,
    group: GroupId,
    steps: readonly Step[],
    attempts: RetryState,
  ): RetryDecision<'done'> {
    this.#client.leaders.learn(group, reply, attempts);
    if (reply.kind !== 'result') {
      const verdict = handleRefusal(this.#client, reply);
      return verdict.kind === 'answer' ? RETRY : verdict;
    }
    const result = decodeResult(reply.result);
    if (result.kind === 'wrong-shard') return STALE;
    if (result.kind !== 'voted')
      throw new InvariantError(`settle was answered with ${result.kind}`);
    const leader = attempts.asked as NodeName;
    let next = 0;
    for (const step of steps) {
      const vote = step.kind === 'refuse' ? result.votes[next++] : undefined;
      if (step.kind === 'commit' || step.kind === 'refuse') {
        this.#owner?.ownWrites.acknowledged(group, step.place.hash, leader, result.sessionTime);
      }
      finish(step, true, vote);
    }
    return DONE;
  }
}

function finish(step: Step, isConfirmed: boolean, vote?: Vote): void {
  const { end } = step;
  step.end = undefined;
  end?.(isConfirmed, vote);
}

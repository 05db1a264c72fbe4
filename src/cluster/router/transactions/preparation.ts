import { InvariantError } from '../../../base/invariant/index.ts';
import { LOCK_TIMEOUT_MS, REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import { type GroupId, type NodeName, recordWith } from '../../../state/controller/index.ts';
import {
  type Attempt,
  decodeResult,
  encodeCommand,
  FORGOTTEN,
  type GroupReply,
  type PreparedItem,
  type Vote,
  voteOf,
} from '../../../state/store/index.ts';
import type { ClusterClient } from '../cluster-client.ts';
import { AT_ONCE, RETRY, type RetryDecision, STALE } from '../retried-request.ts';
import type { RetryState } from '../retry-state.ts';
import { handleRefusal, type RouterMemory } from '../shard-request.ts';
import type { Failure, TransactionIdentity } from '../types.ts';
import type { CoordinatorState } from './coordinator-state.ts';
import { DONE, type Placed, type ScatterRequest, SINGLY } from './scatter-gather.ts';

export interface TransactionItem extends PreparedItem, Omit<Placed, 'key'> {}

/** Collects the votes for one attempt (T1). After a timeout, a lock or a moved shard it retries under the same id (T6). */
export class Preparation implements ScatterRequest<TransactionItem> {
  readonly until: number;
  readonly hasLeft: (() => boolean) | undefined;
  /** By position; undefined while it is not known. */
  readonly votes: (Vote | undefined)[];
  /** Set if a group has rejected its items for lack of capacity, or the client has left. */
  failure: Failure | undefined;
  /** Whether a message got no reply, so that it may have taken effect. */
  isUncertain = false;
  readonly #memory: RouterMemory;
  readonly #book: CoordinatorState;
  readonly #attempt: Attempt;
  readonly #identity: TransactionIdentity;
  readonly #begunAt: number;
  /**
   * Whether a message has timed out while waiting for a lock. Time that was lost in an outage must not make the transaction give up at the
   * first lock.
   */
  #wasLocked = false;

  constructor(
    memory: RouterMemory,
    book: CoordinatorState,
    attempt: Attempt,
    identity: TransactionIdentity,
    until: number,
    hasLeft?: () => boolean,
  ) {
    this.hasLeft = hasLeft;
    this.until = until;
    this.votes = attempt.places.map(() => undefined);
    this.#memory = memory;
    this.#book = book;
    this.#attempt = attempt;
    this.#identity = identity;
    this.#begunAt = memory.client.time.monotonic();
  }

  send(
    group: GroupId,
    items: readonly TransactionItem[],
    attempts: RetryState,
  ): Promise<GroupReply> | RetryDecision<'done' | 'singly'> {
    if (this.failure) return DONE;
    const { client, sessions } = this.#memory;
    if (attempts.isAbandoned) return this.#fail(client.refusals.because('abandoned'));
    if (client.buggify('router: a prepare comes late')) return RETRY;
    const bytes = items.reduce((sum, { action }) => sum + action.length, 0);
    if (!client.leaders.isWorthRepeating(group, bytes, attempts)) return RETRY;
    if (items.length > 1 && client.buggify('router: items are prepared singly')) return SINGLY;
    const { remainingMs } = attempts;
    const hasWaited = this.#wasLocked && REQUEST_TIMEOUT_MS - remainingMs >= LOCK_TIMEOUT_MS;
    const command = encodeCommand({
      kind: 'prepare',
      attempt: this.#attempt,
      floor: this.#book.floor().sequence,
      deadline: sessions.sessionOf(group).deadline(remainingMs),
      givesUp: hasWaited || client.buggify('router: a transaction does not wait'),
      token: this.#identity.token,
      call: this.#identity.call,
      items,
      after: timestampBefore(client, items),
    });
    return client.propose(group, command, this.#attempt, attempts);
  }

  handleReply(
    reply: GroupReply,
    group: GroupId,
    items: readonly TransactionItem[],
    attempts: RetryState,
  ): RetryDecision<'done' | 'singly'> {
    const { client, sessions, ownWrites } = this.#memory;
    client.leaders.learn(group, reply, attempts);
    this.#book.hear(group, reply, attempts);
    if (reply.kind !== 'votes') {
      if (reply.kind === 'unknown') this.isUncertain = true;
      if (reply.kind === 'locked') this.#wasLocked = true;
      if (attempts.isAbandoned) return AT_ONCE;
      const verdict = handleRefusal(client, reply);
      if (verdict.kind !== 'answer') return verdict;
      if (attempts.trace) attempts.trace.refusal = verdict.answer.message;
      return this.#fail(verdict.answer);
    }
    const result = decodeResult(reply.result);
    sessions.sessionOf(group).learn(result.sessionTime, this.#begunAt);
    switch (result.kind) {
      case 'voted':
        for (const [i, { position, place }] of items.entries()) {
          const vote = result.votes[i] as Vote;
          this.votes[position] = vote;
          if (vote.mark?.stamp) client.timestamps.note(place.table, vote.mark.stamp);
          if (vote.kind !== 'committed' && vote.kind !== 'replayed') continue;
          ownWrites.acknowledged(group, place.hash, attempts.asked as NodeName, result.sessionTime);
        }
        return DONE;
      case 'too-heavy':
        return SINGLY;
      case 'wrong-shard':
        return STALE;
      // The time of the group is known now. If it shows that this process stood still, the request has no time left.
      case 'expired':
        return AT_ONCE;
      case 'sessions-full':
        return this.#fail(client.refusals.because('transactions'));
      default:
        throw new InvariantError(`prepare was answered with ${result.kind}`);
    }
  }

  gone(items: readonly TransactionItem[]): void {
    const vote = this.isUncertain ? FORGOTTEN : voteOf('no-table');
    for (const { position } of items) this.votes[position] = vote;
  }

  #fail(failure: Failure): RetryDecision<'done'> {
    this.failure ??= failure;
    return DONE;
  }
}

function timestampBefore(
  { timestamps, cluster }: ClusterClient,
  items: readonly TransactionItem[],
): number | undefined {
  if (timestamps.isEmpty) return undefined;
  for (const { place } of items) {
    const table = recordWith(cluster.map.tables, place.table);
    const stamp = table && timestamps.before(table);
    if (stamp) return stamp;
  }
  return undefined;
}

import {
  type ClusterMap,
  findShard,
  recordWith,
  type SegmentLookup,
  type SegmentRecord,
  type Stream,
} from '../../../state/controller/index.ts';
import type { GroupReply, GroupRequest, SegmentId } from '../../../state/store/index.ts';
import { ReplicaRead } from '../replica-read.ts';
import {
  AT_ONCE,
  RETRY,
  type RetriedRequest,
  type RetryDecision,
  STALE,
} from '../retried-request.ts';
import type { RetryState } from '../retry-state.ts';
import { handleRefusal, type RouterMemory } from '../shard-request.ts';
import type { Failure } from '../types.ts';

type ReplyKind = 'position' | 'records';
type Reply<Kind extends ReplyKind> = GroupReply & { readonly kind: Kind };

export type SegmentAnswer<Kind extends ReplyKind> =
  (Reply<Kind> & { readonly isClosed: boolean }) | Failure;

export interface SegmentQuestion<Kind extends ReplyKind> {
  readonly kind: Kind;
  /** Whether even the first attempt at an open segment must be linearizable. */
  readonly isConsistent: boolean;
  requestOf(of: {
    readonly group: number;
    readonly segment: SegmentId;
    readonly consistent: boolean;
    readonly afterLocksOf: number;
  }): GroupRequest;
  /** Whether the client would conclude from this reply that there are no later records. */
  claimsEnd(reply: Reply<Kind>): boolean;
}

/**
 * A read of one segment of a stream. A reply that claims the end is given only if it is true (Y6). A replica may be behind, so that the
 * reply must be linearizable. And if the shard has left, its successors may take writes before the map closes the segment, so that the
 * request waits for that map.
 */
export class SegmentRequest<Kind extends ReplyKind>
  implements RetriedRequest<GroupReply, SegmentAnswer<Kind>>
{
  readonly #memory: RouterMemory;
  readonly #lookup: SegmentLookup;
  readonly #stream: Stream;
  readonly #segment: SegmentRecord;
  readonly #question: SegmentQuestion<Kind>;
  #read: ReplicaRead;
  #isClosed: boolean;
  /** The group does not serve the shard, which has left with its locks. Its records have stayed. */
  #hasLeft = false;
  /** The reply that waits for a new map. */
  #unconfirmed: Reply<Kind> | undefined;

  constructor(
    memory: RouterMemory,
    lookup: SegmentLookup,
    stream: Stream,
    segment: SegmentRecord,
    question: SegmentQuestion<Kind>,
  ) {
    this.#memory = memory;
    this.#lookup = lookup;
    this.#stream = stream;
    this.#segment = segment;
    this.#question = question;
    this.#isClosed = segment.state === 'closed';
    // The group has committed the last record before the map closes the segment, but a replica may not have applied it (Y3).
    this.#read = new ReplicaRead(memory, question.isConsistent || this.#isClosed);
  }

  send(attempts: RetryState): Promise<GroupReply> | RetryDecision<never> {
    const { shard, epoch, group } = this.#segment;
    attempts.trace?.about(this.#stream.table, undefined);
    const read = this.#read;
    read.turnTo({ group, movingTo: 0 }, undefined, attempts);
    const { consistent } = read;
    // A transaction may be acknowledged before it has changed its items.
    const afterLocksOf = consistent && !this.#isClosed && !this.#hasLeft ? this.#stream.table : 0;
    const segment = { stream: this.#stream.id, shard, epoch };
    const request = this.#question.requestOf({ group, segment, consistent, afterLocksOf });
    return this.#memory.client.sendTo(read.replica, request, attempts);
  }

  handleReply(reply: GroupReply, attempts: RetryState): RetryDecision<SegmentAnswer<Kind>> {
    this.#read.hear(reply, attempts);
    if (reply.kind === 'wrong-shard') {
      this.#hasLeft = true;
      return AT_ONCE;
    }
    if (!this.#isWanted(reply)) return handleRefusal(this.#memory.client, reply);
    if (this.#isClosed || !this.#question.claimsEnd(reply)) return this.#answer(reply);
    if (this.#read.consistent && !this.#hasLeft) return this.#answer(reply);
    const verdict = this.#read.consistent ? STALE : AT_ONCE;
    this.#unconfirmed = reply;
    this.#hasLeft = false;
    this.#read = new ReplicaRead(this.#memory, true);
    // The replica has not failed, so the retry goes to it again.
    if (attempts.asked !== undefined) attempts.redirect(attempts.asked);
    return verdict;
  }

  handleMap({ streams = [], tables }: ClusterMap): RetryDecision<SegmentAnswer<Kind>> {
    const stream = recordWith(streams, this.#stream.id);
    const segment = stream && this.#lookup.segment(stream, this.#segment);
    this.#isClosed = segment === undefined || segment.state === 'closed';
    const { table, record } = findShard({ tables }, this.#segment.shard) ?? {};
    const hasSuccessors =
      table?.id === this.#stream.table &&
      table.status === 'ACTIVE' &&
      (record?.movingTo || record?.becomes);
    return this.#isClosed || hasSuccessors || !this.#unconfirmed
      ? RETRY
      : this.#answer(this.#unconfirmed);
  }

  shed(): Failure {
    return this.#memory.client.refusals.because('no-leader');
  }

  #isWanted(reply: GroupReply): reply is Reply<Kind> {
    return reply.kind === this.#question.kind;
  }

  #answer(reply: Reply<Kind>): RetryDecision<SegmentAnswer<Kind>> {
    return { kind: 'answer', answer: { ...reply, isClosed: this.#isClosed } };
  }
}

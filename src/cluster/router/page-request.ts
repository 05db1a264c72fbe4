import { InvariantError } from '../../base/invariant/index.ts';
import type { ClusterMap, Table } from '../../state/controller/index.ts';
import type { PageOperation } from '../../state/item/index.ts';
import type { GroupReply } from '../../state/store/index.ts';
import type { IndexWait } from './indexes/index-waits.ts';
import { onlyHash, onlyPartition, type PagePart, pieceFor, type ShardRange } from './page-parts.ts';
import { ReplicaRead } from './replica-read.ts';
import { type RetriedRequest, type RetryDecision, STALE } from './retried-request.ts';
import type { RetryState } from './retry-state.ts';
import { handleMap, handleRefusal, type RouterMemory } from './shard-request.ts';
import type { Failure } from './types.ts';

/** A read of the part of a page that one shard has: the first one in the direction of the page. */
export class PageRequest implements RetriedRequest<GroupReply, PagePart | Failure> {
  readonly #memory: RouterMemory;
  readonly #table: Table;
  readonly #operation: PageOperation;
  readonly #read: ReplicaRead;
  /** The range that was asked for last. */
  #piece: ShardRange | undefined;

  constructor(
    memory: RouterMemory,
    table: Table,
    operation: PageOperation,
    consistent: boolean,
    wait?: IndexWait,
  ) {
    this.#memory = memory;
    this.#table = table;
    this.#operation = operation;
    this.#read = new ReplicaRead(memory, consistent, wait);
  }

  send(attempts: RetryState): Promise<GroupReply> | RetryDecision<never> {
    const piece = pieceFor(this.#memory.client.routing, this.#table.id, this.#operation, attempts);
    this.#piece = piece;
    if (!piece) return STALE;
    const { route, from, to } = piece;
    const { id, epoch } = route.shard;
    attempts.trace?.about(this.#table.id, onlyPartition(this.#operation));
    const read = this.#read;
    read.turnTo(route.shard, onlyHash(from, to), attempts);
    const { group, consistent, replica } = read;
    const { client } = this.#memory;
    const mayPack = replica !== client.cluster.self || undefined;
    const query = { shard: id, epoch, operation: { ...this.#operation, from, to }, mayPack };
    const request = { kind: 'page', group, query, consistent } as const;
    return client.sendTo(replica, request, attempts);
  }

  handleReply(reply: GroupReply, attempts: RetryState): RetryDecision<PagePart | Failure> {
    this.#read.hear(reply, attempts);
    if (reply.kind !== 'page') return handleRefusal(this.#memory.client, reply);
    if (!this.#piece) throw new InvariantError('a page that was not asked for was answered');
    const { from, to } = this.#piece;
    return { kind: 'answer', answer: { kind: 'part', page: reply.page, from, to } };
  }

  shed(): Failure {
    return this.#memory.client.refusals.because('no-leader');
  }

  handleMap(map: ClusterMap): RetryDecision<Failure> {
    return handleMap(map, this.#table);
  }
}

import type { ClusterMap, Table } from '../../state/controller/index.ts';
import { type ItemKey, storageKey } from '../../state/item/index.ts';
import type { GroupReply } from '../../state/store/index.ts';
import { ReplicaRead } from './replica-read.ts';
import { type RetriedRequest, type RetryDecision, STALE } from './retried-request.ts';
import type { RetryState } from './retry-state.ts';
import { handleMap, handleRefusal, type RouterMemory, shardOf } from './shard-request.ts';
import type { Failure, Found } from './types.ts';

/** A read of one item. */
export class ReadRequest implements RetriedRequest<GroupReply, Found | Failure> {
  readonly #memory: RouterMemory;
  readonly #table: Table;
  readonly #key: ItemKey;
  readonly #keyBytes: Uint8Array;
  readonly #read: ReplicaRead;

  constructor(memory: RouterMemory, table: Table, key: ItemKey, consistent: boolean) {
    this.#memory = memory;
    this.#table = table;
    this.#key = key;
    this.#keyBytes = storageKey(table.id, key);
    this.#read = new ReplicaRead(memory, consistent);
  }

  send(attempts: RetryState): Promise<GroupReply> | RetryDecision<never> {
    const { client } = this.#memory;
    const shard = shardOf(client, this.#table, this.#key, attempts);
    if (!shard) return STALE;
    const read = this.#read;
    read.turnTo(shard, this.#key.hash, attempts);
    const { group, consistent } = read;
    const { id, epoch } = shard;
    const key = this.#keyBytes;
    const request = { kind: 'read', group, shard: id, epoch, key, consistent } as const;
    return client.sendTo(read.replica, request, attempts);
  }

  handleReply(reply: GroupReply, attempts: RetryState): RetryDecision<Found | Failure> {
    this.#read.hear(reply, attempts);
    if (reply.kind !== 'item') return handleRefusal(this.#memory.client, reply);
    return { kind: 'answer', answer: { kind: 'found', item: reply.item } };
  }

  shed(): Failure {
    return this.#memory.client.refusals.because('no-leader');
  }

  handleMap(map: ClusterMap): RetryDecision<Failure> {
    return handleMap(map, this.#table);
  }
}

import type { Hash64 } from '../../../base/bytes/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import { type ClusterMap, recordWith, type TableId } from '../../../state/controller/index.ts';
import { compareHash } from '../../../state/item/index.ts';
import type { GroupReply } from '../../../state/store/index.ts';
import type { ClusterClient } from '../cluster-client.ts';
import { RETRY, type RetriedRequest, type RetryDecision, STALE } from '../retried-request.ts';
import type { RetryState } from '../retry-state.ts';
import type { Route } from '../routing-table.ts';
import { handleRefusal } from '../shard-request.ts';

/**
 * Resolves with true when the global indexes have applied all changes that the table has now in the range of a route, and with false at the
 * deadline, which is a time of `RequestTime.now`. The shard may have split or moved meanwhile.
 */
export async function whenDelivered(
  client: ClusterClient,
  table: TableId,
  { start, end }: Route,
  afterLocks: boolean,
  deadline: number,
): Promise<boolean> {
  let next: Hash64 | undefined = start;
  while (next && (!end || compareHash(next, end) < 0)) {
    const request: DeliveryRequest = new DeliveryRequest(client, table, next, afterLocks);
    const delivered = await client.run(request, undefined, client.begin(deadline));
    if (!delivered) return false;
    next = delivered.end;
  }
  return true;
}

/** The indexes have the changes of all items from the hash that was asked for up to `end`. Undefined is the end of the table. */
interface DeliveredRange {
  readonly end: Hash64 | undefined;
}

/** Waits until the global indexes have applied all changes that the shard with this hash has now. */
class DeliveryRequest implements RetriedRequest<GroupReply, DeliveredRange> {
  readonly #client: ClusterClient;
  readonly #table: TableId;
  readonly #hash: Hash64;
  readonly #afterLocks: boolean;
  /** The shard that was asked last. */
  #route: Route | undefined;

  /** With `afterLocks`, the changes of transactions that hold locks in the shard count, too. */
  constructor(client: ClusterClient, table: TableId, hash: Hash64, afterLocks: boolean) {
    this.#client = client;
    this.#table = table;
    this.#hash = hash;
    this.#afterLocks = afterLocks;
  }

  send(attempts: RetryState): Promise<GroupReply> | RetryDecision<never> {
    const { routing } = this.#client;
    const [table, afterLocks] = [this.#table, this.#afterLocks];
    const present = routing.route(table, this.#hash);
    // The new group of a move serves the shard before it has taken over the outbox. It has done so when the map shows the move as done.
    attempts.changes(present?.shard.becomes !== undefined);
    this.#route = attempts.asksSuccessor ? routing.upcomingRoute(table, this.#hash) : present;
    if (!this.#route) return STALE;
    const { group, id: shard, epoch } = this.#route.shard;
    const request = { kind: 'delivered', group, table, shard, epoch, afterLocks } as const;
    return this.#client.sendToLeader(request, attempts);
  }

  handleReply(reply: GroupReply, attempts: RetryState): RetryDecision<DeliveredRange> {
    if (!this.#route) throw new InvariantError('a request that was not sent was answered');
    this.#client.leaders.learn(this.#route.shard.group, reply, attempts);
    if (reply.kind === 'delivered') return { kind: 'answer', answer: { end: this.#route.end } };
    const verdict = handleRefusal(this.#client, reply);
    return verdict.kind === 'answer' ? RETRY : verdict;
  }

  handleMap({ tables }: ClusterMap): RetryDecision<DeliveredRange> {
    const isThere = recordWith(tables, this.#table)?.status === 'ACTIVE';
    return isThere ? RETRY : { kind: 'answer', answer: { end: undefined } };
  }
}

import type { Hash64 } from '../../../base/bytes/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import { recordWith, type TableId } from '../../../state/controller/index.ts';
import { compareHash } from '../../../state/item/index.ts';
import type { GroupReply } from '../../../state/store/index.ts';
import type { ClusterClient } from '../cluster-client.ts';
import { RETRY, type RetriedRequest, STALE } from '../retried-request.ts';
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
    const request = deliveryRequest(client, table, next, afterLocks);
    const attempts = client.begin(deadline);
    const delivered: DeliveredRange | undefined = await client.run(request, undefined, attempts);
    if (!delivered) return false;
    next = delivered.end;
  }
  return true;
}

/** The indexes have the changes of all items from the hash that was asked for up to `end`. Undefined is the end of the table. */
interface DeliveredRange {
  readonly end: Hash64 | undefined;
}

/**
 * Waits until the global indexes have applied all changes that the shard with this hash has now. With `afterLocks`, the changes of
 * transactions that hold locks in the shard count, too.
 */
function deliveryRequest(
  client: ClusterClient,
  table: TableId,
  hash: Hash64,
  afterLocks: boolean,
): RetriedRequest<GroupReply, DeliveredRange> {
  /** The shard that was asked last. */
  let route: Route | undefined;
  return {
    send(attempts) {
      const { routing } = client;
      const present = routing.route(table, hash);
      // The new group of a move serves the shard before it has taken over the outbox. It has done so when the map shows the move as done.
      attempts.changes(present?.shard.becomes !== undefined);
      route = attempts.asksSuccessor ? routing.upcomingRoute(table, hash) : present;
      if (!route) return STALE;
      const { group, id: shard, epoch } = route.shard;
      const request = { kind: 'delivered', group, table, shard, epoch, afterLocks } as const;
      return client.sendToLeader(request, attempts);
    },
    handleReply(reply, attempts) {
      if (!route) throw new InvariantError('a request that was not sent was answered');
      client.leaders.learn(route.shard.group, reply, attempts);
      if (reply.kind === 'delivered') return { kind: 'answer', answer: { end: route.end } };
      const verdict = handleRefusal(client, reply);
      return verdict.kind === 'answer' ? RETRY : verdict;
    },
    handleMap({ tables }) {
      const isThere = recordWith(tables, table)?.status === 'ACTIVE';
      return isThere ? RETRY : { kind: 'answer', answer: { end: undefined } };
    },
  };
}

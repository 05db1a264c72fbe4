import { InvariantError } from '../../base/invariant/index.ts';
import {
  type ClusterMap,
  recordWith,
  type ShardRecord,
  type Table,
  visibleStatus,
} from '../../state/controller/index.ts';
import type { ItemKey } from '../../state/item/index.ts';
import { PUT_JSON_BYTES_MAX } from '../../state/item/index.ts';
import type { GroupReply } from '../../state/store/index.ts';
import type { ClusterClient } from './cluster-client.ts';
import type { GroupSessions } from './group-session.ts';
import type { OwnWrites } from './own-writes.ts';
import type { ResponseRelease } from './response-release.ts';
import { AT_ONCE, type NoReply, RETRY, type RetryDecision, STALE } from './retried-request.ts';
import type { RetryState } from './retry-state.ts';
import type { Failure } from './types.ts';

// The parts that all requests for the shards of a table have in common.

export const UNAVAILABLE: Failure = {
  kind: 'unavailable',
  message: 'The request was not answered in time. It may have been carried out or not; try again.',
};

/** The outcome of the call is forgotten, so that it must not look like an error that says that nothing was done (S8). */
export const SUPERSEDED: Failure = {
  kind: 'unavailable',
  message:
    'This attempt was not carried out, because a retry with the same invocation id has been answered earlier.',
};

export const CONFLICT: Failure = {
  kind: 'conflict',
  message: 'Transaction is ongoing for the item',
};

/**
 * DynamoDB allows 2 MB of expression values. This has room for them and an item, and an entry of
 * this size fits into a segment of the log.
 */
export const COMMAND_BYTES_MAX = PUT_JSON_BYTES_MAX;
/** A write may have this much more for its header and key, so that every item whose JSON is within the limit can be put. */
export const WRITE_OVERHEAD_BYTES = 8 * 1024;
export const COMMAND_TOO_LARGE = {
  kind: 'invalid',
  message: 'The item and the values of the expressions together exceed 3 MB.',
} as const;

export const NO_TABLE: Failure = { kind: 'no-table', message: 'The table does not exist.' };

/** The state that a router keeps between requests. */
export interface RouterMemory {
  /** Knows the map and the leaders. */
  readonly client: ClusterClient;
  readonly sessions: GroupSessions;
  readonly ownWrites: OwnWrites;
  readonly release: ResponseRelease;
}

/**
 * The shard that has the key. While the shard moves, splits or merges, the attempts go to the
 * present shard and to its successor in turn. Undefined if the map does not have the table.
 */
export function shardOf(
  { routing }: ClusterClient,
  table: Table,
  { hash, partition }: ItemKey,
  attempts: RetryState,
): ShardRecord | undefined {
  const route = routing.route(table.id, hash);
  attempts.trace?.about(table.id, partition);
  attempts.changes(route?.changes ?? false);
  return (attempts.asksSuccessor ? routing.upcomingRoute(table.id, hash) : route)?.shard;
}

/** Interprets a reply that is not the expected response. */
export function handleRefusal(
  { refusals }: ClusterClient,
  reply: GroupReply | NoReply,
): RetryDecision<Failure> {
  switch (reply.kind) {
    case 'not-leader':
      return reply.leader === '' ? RETRY : AT_ONCE;
    case 'wrong-shard':
      return STALE;
    case 'overloaded':
    case 'index-behind':
    case 'disk-full':
      return { kind: 'answer', answer: refusals.failureOf(reply) };
    case 'locked':
      return AT_ONCE;
    case 'unknown':
      return RETRY;
    default:
      throw new InvariantError(`a replica answered another question, with ${reply.kind}`);
  }
}

/** See `RetriedRequest.handleMap`. */
export function handleMap(map: ClusterMap, table: Table): RetryDecision<Failure> {
  const record = recordWith(map.tables, table.id);
  return record && visibleStatus(record) === 'ACTIVE'
    ? RETRY
    : { kind: 'answer', answer: NO_TABLE };
}

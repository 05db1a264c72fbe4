import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import type { Reader, Wanted } from '../../../storage/engine/index.ts';
import type { GroupState } from '../group-state.ts';
import type { WantedItems } from '../transactions/reads.ts';

/**
 * A read of a group's state, which changes nothing. A long one does a slice of its work with each call and returns `more` until it is done,
 * so that other requests are served in between (E7). The state may change between two calls.
 */
export interface Query<Result> {
  (group: GroupState, state: Reader): Result;
  ahead?: PrefetchPlan | undefined;
}

/**
 * Lists the keys that the next call of a query will read, so that it can be prefetched (E12). Each list is fetched before the next
 * one is asked for, so that a list may depend on reading what the one before has named. No cursor may be open in between.
 */
export type PrefetchPlan = (group: GroupState, state: Reader) => Iterable<readonly Wanted[]>;

export function withPrefetch<Result>(
  ahead: PrefetchPlan | undefined,
  query: Query<Result>,
): Query<Result> {
  query.ahead = ahead;
  return query;
}

/** The group does not serve the shard under this epoch (S2). */
export const WRONG_SHARD = { kind: 'wrong-shard' } as const;

/** The query waits for later entries, and is called again when they may have come. Only a leader lets it wait, and only for some seconds. */
export interface Blocked {
  readonly kind: 'blocked';
  /** Calls `wake` with each such entry, until the result is called. */
  onProgress(wake: () => void): () => void;
}

/** A message between nodes: its number on the wire, which is never used for another kind, and its fields. */
export interface Codec<Message extends { readonly kind: string }> {
  readonly kind: Message['kind'];
  readonly code: number;
  write(writer: ByteWriter, message: Message): void;
  /** Reads to the end of the reader. Byte fields are copies. Throws `MalformedError`. */
  read(reader: ByteReader, group: number): Message;
}

/** A query that other nodes can send. A new kind is a file in this folder and a line in `kinds.ts`. */
export interface QueryKind<
  Request extends { readonly kind: string },
  Reply extends { readonly kind: string },
> extends Codec<Request> {
  readonly reply: Codec<Reply>;
  /** The queue in which the query waits. Single items do not wait for the slices of longer reads (B5). */
  readonly queue: 'items' | 'slices' | 'none';
  /**
   * - `linearizable`: after the leader has confirmed a read index (R6).
   * - `eventual`: on any replica that has caught up since it was opened.
   * - `leader`: on a replica that considers itself the leader and has applied all earlier terms.
   * - `any`: on any replica.
   */
  consistency(request: Request): 'linearizable' | 'eventual' | 'leader' | 'any';
  /** For a read of a client: its items. Tables take turns by them (Q1), and a linearizable read waits for their locks (T4). */
  items?(request: Request): WantedItems | undefined;
  begin(
    request: Request,
  ): Query<Reply | typeof WRONG_SHARD | { kind: 'begin-anew' } | Blocked | 'more'>;
}

import type { ClusterMap } from '../../state/controller/index.ts';
import type { RetryState } from './retry-state.ts';

/** The consequence of the reply to one attempt of a request. */
export type RetryDecision<Answer> =
  /** The request is done. */
  | { readonly kind: 'answer'; readonly answer: Answer }
  /** Nothing was done, and the next attempt has a better chance: it follows without a pause. */
  | { readonly kind: 'at-once' }
  /** The next attempt follows after a pause. */
  | { readonly kind: 'again' }
  /** The leader has no room for the request yet. It is asked again after a longer pause. */
  | { readonly kind: 'no-room' }
  /**
   * The group does not serve the shard. The map of this node is old, or the shard has just moved,
   * split or merged.
   */
  | { readonly kind: 'stale' };

export const AT_ONCE: RetryDecision<never> = { kind: 'at-once' };
export const RETRY: RetryDecision<never> = { kind: 'again' };
export const NO_ROOM: RetryDecision<never> = { kind: 'no-room' };
export const STALE: RetryDecision<never> = { kind: 'stale' };

/** No reply came, so that the attempt may have taken effect or not. */
export interface NoReply {
  readonly kind: 'unknown';
}

/** A request that {@link ClusterClient.run} retries until it has a response. */
export interface RetriedRequest<Reply, Answer> {
  /**
   * Sends the next attempt. Returns a verdict instead if there is nothing to send or no node to
   * ask.
   */
  send(attempts: RetryState): Promise<Reply> | RetryDecision<Answer>;
  /** Interprets the reply to the last attempt. */
  handleReply(reply: Reply | NoReply, attempts: RetryState): RetryDecision<Answer>;
  /**
   * Interprets a new map after the verdict `stale`. Only requests for shards need it: such a
   * request ends if its table is gone, and is sent again otherwise.
   */
  handleMap?(map: ClusterMap): RetryDecision<Answer>;
  /**
   * The response if too many requests are in backoff already. Without this method the request always waits, which is for those that their
   * senders bound.
   */
  shed?(): Answer;
  /** The size of the request, if it may be large. */
  readonly bytes?: number;
}

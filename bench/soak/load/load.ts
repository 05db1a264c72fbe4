/** The messages to a load generator, and from it. */
import type { Credentials } from '../../../src/platform/sigv4/index.ts';

/**
 * The kind of requests:
 * - put, get: one item. Reads are consistent, and their values are checked.
 * - mix: half of each.
 * - batch: BatchWriteItem with 25 items.
 * - batchGet: a consistent BatchGetItem of 25 items, of which the first is checked.
 */
export type Work = 'put' | 'get' | 'mix' | 'batch' | 'batchGet';

/**
 * The order of keys:
 * - random: any of the `count` keys from `first` on, again and again.
 * - once: each key one after the other. A closed loop repeats a request until it is acknowledged, and an open one does not.
 * - acknowledged: the keys whose writes were acknowledged in earlier loads of the same process.
 */
export interface Keys {
  readonly order: 'random' | 'once' | 'acknowledged';
  readonly first: number;
  readonly count: number;
}

/**
 * When requests are sent:
 * - full: each connection sends its next request as soon as it has the response to the last one.
 * - paced: the same, but at even intervals, and all connections together send at most `perSecond`.
 * - open: `perSecond` requests are sent without regard to the responses, unless every connection has `depth` unanswered ones.
 */
export type Pace =
  | { readonly kind: 'full' }
  | { readonly kind: 'paced'; readonly perSecond: number }
  | { readonly kind: 'open'; readonly perSecond: number; readonly depth: number };

/** A new rate for an open loop. As an SDK does, it opens another connection when none is free, up to this number. */
export interface Demand {
  readonly perSecond: number;
  readonly connections: number;
}

export interface Load {
  readonly table: string;
  /** The ports of the nodes. The connections are spread over them. */
  readonly ports: readonly number[];
  /** Their address. By default it is 127.0.0.1. */
  readonly host?: string;
  /** The key that signs the requests, and the CA of the nodes' certificates. */
  readonly protection?: { readonly credentials: Credentials; readonly ca: string } | undefined;
  readonly connections: number;
  readonly valueBytes: number;
  readonly work: Work;
  readonly keys: Keys;
  readonly pace: Pace;
  /** Requests time out and are retried as in the SDK. A latency then includes the retries. An open loop needs the depth 1. */
  readonly isSdk?: boolean;
}

/** The results of one second of a load. */
export interface Second {
  /** The time from the beginning of the load to the end of this second. */
  readonly atMs: number;
  /** The connections that have been open so far. One that was opened again counts once. */
  readonly connected?: number;
  /** The number of requests, not items, that were answered with status 200. */
  readonly successes: number;
  /** The other results of requests, by status and name of the error, or by what happened to the connection. */
  readonly failures: Readonly<Record<string, number>>;
  /**
   * The latencies of the successes in microseconds, as counts of a {@link Histogram}. They begin when a request was sent, or, in an open
   * loop, when it was due.
   */
  readonly counts: Uint32Array;
  /** The longest time without a success that ended in this second or still lasts: of all connections together, and of any single one. */
  readonly gapMs: number;
  readonly connectionGapMs: number;
  /** The number of requests of an open loop that no connection had room for. */
  readonly unsent: number;
  /**
   * The number of connections that had a success since the last mark, and the time from the mark to the first success of the last of them.
   */
  readonly served: number;
  readonly servedAfterMs: number;
}

export type ToLoader =
  | { readonly kind: 'run'; readonly load: Load }
  | { readonly kind: 'mark' }
  | { readonly kind: 'demand'; readonly demand: Demand }
  | { readonly kind: 'stop' };

export type FromLoader =
  | { readonly kind: 'ready' }
  | { readonly kind: 'second'; readonly second: Second }
  | { readonly kind: 'ended'; readonly acknowledged: number };

import type { Clock } from '../ports/index.ts';

/** The time between two samples, in milliseconds. */
export const SAMPLE_MS = 5_000;
export const HISTORY_MS = 3_600_000;
const SAMPLES_MAX = HISTORY_MS / SAMPLE_MS;

const KINDS = ['reads', 'writes', 'others'] as const;
export type RequestKind = (typeof KINDS)[number];

/** How many partition keys of requests a node has served with its own replicas, and how many it has forwarded to other nodes. */
export type KeyUses = Record<'read' | 'write', { local: number; forwarded: number }>;

/** The counts of a node since its start. */
export interface Totals {
  /** The responses of the API in the buckets of a `Histogram`. */
  readonly responses: Readonly<Record<RequestKind, readonly number[]>>;
  /** The responses with an InternalServerError. */
  readonly failures: number;
  /** The refusals for lack of a resource, by their reasons. */
  readonly throttled: Readonly<Record<string, number>>;
  /** The processor time of all threads of the node's process. */
  readonly processorMs?: number;
  readonly keys?: KeyUses;
}

/** The counts of one period. Members and trailing buckets that would be 0 are left out, so that an idle node has small samples. */
export interface Sample extends Partial<Record<RequestKind, readonly number[]>> {
  /** The end of the period, in milliseconds since 1970. */
  readonly time: number;
  /** Its length. */
  readonly ms: number;
  readonly failures?: number;
  readonly throttled?: Totals['throttled'];
  readonly processorMs?: number;
  readonly keys?: KeyUses;
  /** The memory of the process that counts for `--memory-limit`, at the end of the period. */
  readonly memoryBytes?: number;
  readonly disk?: { readonly freeBytes: number; readonly sizeBytes: number };
}

/** The measurements that describe a moment instead of a period. */
interface Gauges {
  readonly memoryBytes?: number;
  readonly disk?: Sample['disk'];
}

/** The samples of the last hour. */
export class History {
  readonly #clock: Pick<Clock, 'monotonic' | 'wall'>;
  readonly #kept: { readonly at: number; readonly sample: Sample }[] = [];
  #totals: Totals | undefined;
  #at: number;

  constructor(clock: Pick<Clock, 'monotonic' | 'wall'>) {
    this.#clock = clock;
    this.#at = clock.monotonic();
  }

  /** To be called every {@link SAMPLE_MS}. */
  record(totals: Totals, { memoryBytes, disk }: Gauges): void {
    const at = this.#clock.monotonic();
    const before = this.#totals;
    const responses = KINDS.flatMap((kind) => {
      const grown = bucketDeltas(totals.responses[kind], before?.responses[kind]);
      return grown ? [[kind, grown] as const] : [];
    });
    const throttled = countDeltas(totals.throttled, before?.throttled);
    const failures = totals.failures - (before?.failures ?? 0);
    const processorMs = Math.round((totals.processorMs ?? 0) - (before?.processorMs ?? 0));
    const keysOf = (use: keyof KeyUses) => ({
      local: (totals.keys?.[use].local ?? 0) - (before?.keys?.[use].local ?? 0),
      forwarded: (totals.keys?.[use].forwarded ?? 0) - (before?.keys?.[use].forwarded ?? 0),
    });
    const keys = { read: keysOf('read'), write: keysOf('write') };
    const hasKeys = Object.values(keys).some(({ local, forwarded }) => local + forwarded > 0);
    const sample: Sample = {
      time: Math.round(this.#clock.wall()),
      ms: Math.max(1, Math.round(at - this.#at)),
      ...Object.fromEntries(responses),
      ...(failures > 0 && { failures }),
      ...(throttled && { throttled }),
      ...(processorMs > 0 && { processorMs }),
      ...(hasKeys && { keys }),
      ...(memoryBytes !== undefined && { memoryBytes }),
      ...(disk && { disk }),
    };
    if (this.#kept.push({ at, sample }) > SAMPLES_MAX) this.#kept.shift();
    this.#totals = totals;
    this.#at = at;
  }

  /** The samples of the last `ms`, the oldest first. Their age does not depend on the time of day, on which nodes may disagree. */
  last(ms: number): readonly Sample[] {
    const from = this.#clock.monotonic() - Math.min(ms, HISTORY_MS);
    const older = this.#kept.findLastIndex(({ at }) => at < from);
    return this.#kept.slice(older + 1).map(({ sample }) => sample);
  }
}

/** How much each bucket has grown, without trailing zeros. Undefined if none has. */
export function bucketDeltas(
  now: readonly number[],
  before: readonly number[] = [],
): readonly number[] | undefined {
  const counts = now.map((count, i) => count - (before[i] ?? 0));
  const length = counts.findLastIndex((count) => count > 0) + 1;
  return length > 0 ? counts.slice(0, length) : undefined;
}

/** The counts that have grown, and by how much. Undefined if none has. */
export function countDeltas(
  now: Readonly<Record<string, number>>,
  before: Readonly<Record<string, number>> = {},
): Readonly<Record<string, number>> | undefined {
  let grown: Record<string, number> | undefined;
  for (const [name, count] of Object.entries(now)) {
    if (count <= (before[name] ?? 0)) continue;
    grown ??= {};
    grown[name] = count - (before[name] ?? 0);
  }
  return grown;
}

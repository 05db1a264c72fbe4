import { firstNotBelow } from '../../../base/collections/index.ts';
import type { KeyRate, Vitals } from '../../../base/monitor/index.ts';
import {
  type ClusterMap,
  recordWith,
  type ShardId,
  type ShardRecord,
} from '../../../state/controller/index.ts';
import { hashOfBound, hashToHex } from '../../../state/item/index.ts';

// The part of the status that comes from the monitors of the nodes.

/** The largest TotalSegments of a Scan. */
const SEGMENTS = 1_000_000n;
const HOT_KEYS_MAX = 10;
/** A key with fewer requests a second is not reported as hot. */
const HOT_PER_SECOND = 20;

export interface NodeVitals extends Omit<Vitals, 'time' | 'hotKeys' | 'backfills'> {
  /** The node's time of day is ahead of that of the node that was asked by `offsetMs`, give or take `errorMs`. */
  readonly clock: { readonly offsetMs: number; readonly errorMs: number };
}

/** A partition key with many requests. Its value is not given, since a reader of the status need not be allowed to read items. */
export interface HotKey {
  readonly table: string;
  readonly shard: ShardId;
  /** A Scan of this one of 1 000 000 segments finds its items. Undefined if the caller may not scan. */
  readonly segment: number | undefined;
  readonly perSecond: number;
}

/** The wall times at which a request was sent to a node and its response arrived. */
export type RoundTrip = readonly [askedAt: number, answeredAt: number];

export function nodeVitals(
  vitals: Vitals | undefined,
  trip: RoundTrip | undefined,
): NodeVitals | null {
  if (!vitals || !trip) return null;
  const [askedAt, answeredAt] = trip;
  const { time, hotKeys: _, backfills: __, ...rest } = vitals;
  const errorMs = Math.ceil(Math.abs(answeredAt - askedAt) / 2);
  return { ...rest, clock: { offsetMs: Math.round(time - (askedAt + answeredAt) / 2), errorMs } };
}

/** The segment of a Scan with the most segments that has this hash, which is in hex. */
export function scanSegmentOf(hash: string): number {
  return Number(((BigInt(`0x${hash}`) + 1n) * SEGMENTS - 1n) >> 64n);
}

/** Adds up the rates of all nodes. `more` gives further members of a key. */
export function hotKeysOf<Rate extends KeyRate>(
  { tables }: ClusterMap,
  rates: readonly Rate[],
  more?: (rate: Rate) => object,
): readonly HotKey[] {
  const keys = new Map<string, HotKey>();
  for (const rate of rates) {
    const hash = hashToHex(rate.hash);
    const table = recordWith(tables, rate.table);
    // If the key spans shards, this is the last of them, which takes the writes of ascending sort keys.
    const isReached = ({ hashStart }: ShardRecord) => hashOfBound(hashStart) <= hash;
    const shard = table?.shards[firstNotBelow(table.shards, isReached) - 1];
    if (!table || !shard) continue;
    const name = `${table.id} ${hash}`;
    const perSecond = Math.round(rate.perSecond) + (keys.get(name)?.perSecond ?? 0);
    keys.set(name, {
      ...(keys.get(name) ?? more?.(rate)),
      table: table.spec.name,
      shard: shard.id,
      segment: scanSegmentOf(hash),
      perSecond,
    });
  }
  return [...keys.values()]
    .filter(({ perSecond }) => perSecond >= HOT_PER_SECOND)
    .sort((a, b) => b.perSecond - a.perSecond)
    .slice(0, HOT_KEYS_MAX);
}

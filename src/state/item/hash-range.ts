import { firstNotBelow } from '../../base/collections/index.ts';
import { boundKey, hashAfter, hashOfBound, isLongBound, parseBound } from './bound.ts';
import { tableEnd } from './key.ts';

/**
 * A range of the hashes of partition keys. Hashes are 16 hexadecimal digits, whose order as text is the order of the hashes. The shards of a
 * global index may also have long bounds (bound.ts).
 */
export interface HashRange {
  /** Inclusive. */
  readonly hashStart: string;
  /** Exclusive. Empty if the range ends after ffffffffffffffff. */
  readonly hashEnd: string;
}

export const FIRST_HASH = '0000000000000000';
export const ALL_HASHES: HashRange = { hashStart: FIRST_HASH, hashEnd: '' };

export function endsAfter({ hashEnd }: Pick<HashRange, 'hashEnd'>, hash: string): boolean {
  return hashEnd === '' || hash < hashEnd;
}

export function contains(range: HashRange, hash: string): boolean {
  return hash >= range.hashStart && endsAfter(range, hash);
}

export function overlaps(a: HashRange, b: HashRange): boolean {
  return endsAfter(a, b.hashStart) && endsAfter(b, a.hashStart);
}

/** The bounds of the storage keys that a table has in the range. */
export function keyBoundsOf(
  table: number,
  { hashStart, hashEnd }: HashRange,
): { readonly from: Uint8Array; readonly to: Uint8Array } {
  return {
    from: boundKey(table, parseBound(hashStart)),
    to: hashEnd === '' ? tableEnd(table) : boundKey(table, parseBound(hashEnd)),
  };
}

/** A range without users' data. Its bounds are hashes, which are equal if it lies within one partition key. */
export interface ShownRange extends HashRange {
  /** Set if the range begins, or ends, among the entries of the partition key with that hash. */
  readonly startsInKey?: true | undefined;
  readonly endsInKey?: true | undefined;
}

/** Everything that leaves the cluster has its ranges in this form (I12). */
export function shownRange({ hashStart, hashEnd }: HashRange): ShownRange {
  return {
    hashStart: hashOfBound(hashStart),
    hashEnd: hashOfBound(hashEnd),
    ...(isLongBound(hashStart) && { startsInKey: true }),
    ...(isLongBound(hashEnd) && { endsInKey: true }),
  };
}

/** The number of leading hex digits that a coarse bound keeps. One in 4 096 keys has any given prefix of this length. */
export const COARSE_DIGITS = 3;

/** The smallest range around this one whose bounds have only zeros after their first digits. */
export function coarseRange({ hashStart, hashEnd, endsInKey }: ShownRange): HashRange {
  const floor = (hash: string) => hash.slice(0, COARSE_DIGITS).padEnd(FIRST_HASH.length, '0');
  const isCoarse = hashEnd === '' || (hashEnd === floor(hashEnd) && !endsInKey);
  const last = hashEnd.slice(0, COARSE_DIGITS).padEnd(FIRST_HASH.length, 'f');
  return { hashStart: floor(hashStart), hashEnd: isCoarse ? hashEnd : hashAfter(last) };
}

export function rangeText({ hashStart, hashEnd }: HashRange): string {
  return `${hashOfBound(hashStart)} to ${hashOfBound(hashEnd) || 'the end'}`;
}

/** The part of all hashes that the ranges have, from 0 to 1. */
export function hashFraction(ranges: readonly HashRange[]): number {
  const placeOf = (hash: string) =>
    hash === '' ? 1 : Number.parseInt(hash.slice(0, 8), 16) / 2 ** 32;
  return ranges.reduce(
    (sum, { hashStart, hashEnd }) => sum + placeOf(hashEnd) - placeOf(hashStart),
    0,
  );
}

/** Those of the ranges that overlap `range`. They must be in order, and must not overlap each other. */
export function overlapping<Range extends HashRange>(
  ranges: readonly Range[],
  range: HashRange,
): Range[] {
  return ranges.slice(
    firstNotBelow(ranges, (one) => !endsAfter(one, range.hashStart)),
    firstNotBelow(ranges, (one) => endsAfter(range, one.hashStart)),
  );
}

/** The first part of a range that is in none of the ranges `done`, which must be {@link united}. Undefined if they cover it. */
export function firstGapIn(range: HashRange, done: readonly HashRange[]): HashRange | undefined {
  const at = firstNotBelow(done, (one) => one.hashStart <= range.hashStart);
  const [before, next] = [done[at - 1], done[at]];
  const isBegun = before !== undefined && endsAfter(before, range.hashStart);
  if (isBegun && (before.hashEnd === '' || !endsAfter(range, before.hashEnd))) return undefined;
  return {
    hashStart: isBegun ? before.hashEnd : range.hashStart,
    hashEnd: next && endsAfter(range, next.hashStart) ? next.hashStart : range.hashEnd,
  };
}

/** Merges adjacent and overlapping ranges, and sorts them. A range that touches no other stays the same object. */
export function united(ranges: readonly HashRange[]): readonly HashRange[] {
  const all: HashRange[] = [];
  for (const range of [...ranges].sort((a, b) => (a.hashStart < b.hashStart ? -1 : 1))) {
    const last = all.at(-1);
    if (!last || (last.hashEnd !== '' && last.hashEnd < range.hashStart)) all.push(range);
    else if (last.hashEnd !== '' && endsAfter(range, last.hashEnd)) {
      all[all.length - 1] = { ...last, hashEnd: range.hashEnd };
    }
  }
  return all;
}

/** Whether ranges that are {@link united} cover all hashes. */
export function hasAllHashes([first]: readonly HashRange[]): boolean {
  return first?.hashStart === FIRST_HASH && first.hashEnd === '';
}

/** Whether the ranges follow each other from the first hash to the last one, and none is empty. */
export function hasEveryHashOnce(ranges: readonly HashRange[]): boolean {
  const follows = (range: HashRange, i: number) =>
    range.hashStart === (ranges[i - 1]?.hashEnd ?? FIRST_HASH) && endsAfter(range, range.hashStart);
  return ranges.every(follows) && ranges.at(-1)?.hashEnd === '';
}

import { firstNotBelow } from '../../base/collections/index.ts';
import { type HashRange, united } from '../item/index.ts';
import { withListChanges } from './sorted-lists.ts';

/** The key of a range in a sorted list. */
export function startOf({ hashStart }: HashRange): string {
  return hashStart;
}

/** Adds ranges to a list of ranges that are `united`, which it stays. Of those that are added, only the bounds are taken. */
export function withRanges(
  ranges: readonly HashRange[],
  more: readonly HashRange[],
): readonly HashRange[] {
  const touched = new Set(
    more.flatMap(({ hashStart, hashEnd }) =>
      ranges.slice(
        firstNotBelow(ranges, (one) => one.hashEnd !== '' && one.hashEnd < hashStart),
        firstNotBelow(ranges, (one) => hashEnd === '' || one.hashStart <= hashEnd),
      ),
    ),
  );
  const changed = united([
    ...touched,
    ...more.map(({ hashStart, hashEnd }) => ({ hashStart, hashEnd })),
  ]);
  return withListChanges(ranges, { changed, gone: Array.from(touched, startOf) }, startOf);
}

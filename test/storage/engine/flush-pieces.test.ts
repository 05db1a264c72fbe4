import { expect, test } from 'vitest';
import { concatBytes, toHex } from '../../../src/base/bytes/index.ts';
import {
  partsFrom,
  pieceKeys,
  SLICE_WRITES,
  type Slice,
  slicesOf,
  splitIntoPieces,
  storedWrites,
  totalOf,
} from '../../../src/storage/engine/flush-pieces.ts';
import type { Write } from '../../../src/storage/engine/index.ts';
import { unpacked } from '../../../src/storage/engine/packed.ts';
import { Prng } from '../../support/prng.ts';

/** With a key of two bytes, a value of 115 takes a 64th of a piece, so that slices end where pieces do. */
const LENGTHS = [[115], [undefined, 0, 1, 115], [115, 115, 115, 1_000], [0, 8_116, 70_000]];

const textOf = ({ key, value }: Write) => `${toHex(key)}: ${value?.length}, ${value?.at(-1)}`;

test.each(LENGTHS.map((lengths, seed) => ({ lengths, seed })))(
  '[E1] any adjacent slices name exactly their writes, with values of $lengths bytes',
  ({ lengths, seed }) => {
    const random = new Prng(seed);
    const writes = Array.from({ length: 1_000 }, (_, i) => {
      const length = lengths[random.below(lengths.length)];
      const value = length === undefined ? undefined : new Uint8Array(length).fill(i);
      return { key: Uint8Array.of(i >> 8, i), value };
    });
    const [pieces, slices]: [Uint8Array[], Slice[]] = [[], []];
    for (const part of partsFrom(writes, 64 * 1024)) {
      slices.push(...slicesOf(part, pieces.length));
      pieces.push(...splitIntoPieces(part));
    }
    const stored = new Map(pieceKeys(1, 0, pieces.length).map((key, i) => [toHex(key), pieces[i]]));

    const applied: Write[] = [];
    while (slices.length > 0) {
      const some = slices.splice(0, 1 + random.below(4));
      const { keys, span } = storedWrites(1, some);
      const values = keys.map((key) => stored.get(toHex(key)) ?? expect.unreachable());
      const found = [...unpacked(concatBytes(values).subarray(span.from, span.to))];
      expect(found).toHaveLength(totalOf(some).writes);
      expect(found.length).toBeLessThanOrEqual(some.length * SLICE_WRITES);
      applied.push(...found);
    }
    expect(applied.map(textOf)).toEqual(writes.map(textOf));
  },
);

import { describe, expect, it } from 'vitest';
import { chainsOf, piecesOfMerge } from '../../../src/cluster/backups/index.ts';
import { SimRandom } from '../../../src/sim/random.ts';
import type { DataFile } from '../../../src/state/controller/index.ts';
import { endsAfter, hasEveryHashOnce } from '../../../src/state/item/index.ts';
import { seeds } from '../../support/seeds.ts';

const hash = (number: number) => number.toString(16).padStart(16, '0');
const file = (first: number, last: number): DataFile => ({
  name: `${first} to ${last}`,
  bytes: 100,
  sha256: '',
  records: 2,
  firstHash: hash(first),
  lastHash: hash(last),
});

describe('runs that several nodes write', () => {
  it('[P22] joins only pieces that have no hash in common', () => {
    const pieces = [file(10, 19), file(0, 9), file(19, 25), file(26, 30)].map((one) => ({
      files: [one],
      bytes: 1,
      firstStamp: 1,
      lastStamp: 1,
    }));
    expect(chainsOf(pieces).map((chain) => chain.map(({ files }) => files[0]?.name))).toEqual([
      ['0 to 9', '10 to 19', '26 to 30'],
      ['19 to 25'],
    ]);
  });

  it.each([0, 10])(
    'cuts a merge for many nodes, if the files of its runs are %i hashes apart',
    (apart) => {
      const inputs = Array.from({ length: 8 }, (_, run) =>
        Array.from({ length: 18 }, (_, i) => file(80 * i + apart * run, 80 * i + apart * run + 79)),
      );
      const pieces = piecesOfMerge(inputs, 400, 48);
      expect(pieces.length).toBeGreaterThanOrEqual(24);
      expect(hasEveryHashOnce(pieces.map(({ range }) => range))).toBe(true);
      const reads = pieces.flatMap((piece) => piece.inputs.flat()).length;
      expect(reads).toBeLessThanOrEqual(2.5 * inputs.flat().length);
    },
  );

  it.each(seeds(6))(
    '[P5] gives each piece of a merge all files of its range, with seed %i',
    (seed) => {
      const random = new SimRandom(seed, 'files');
      const inputs = Array.from({ length: 8 }, () => {
        let at = 0;
        // Steps of 0 stand for large partitions.
        const step = () => (at += random.pick([0, 0, 1, 20]));
        return Array.from({ length: 60 }, () => file(step(), step()));
      });
      const pieces = piecesOfMerge(inputs, 400, 1);
      expect(pieces.length).toBeGreaterThan(4);
      const spread = piecesOfMerge(inputs, 400, 500);
      expect(spread.length).toBeGreaterThan(pieces.length);
      for (const all of [pieces, spread])
        expect(hasEveryHashOnce(all.map(({ range }) => range))).toBe(true);
      for (const { range, inputs: own } of [...pieces, ...spread]) {
        const reaches = (one: DataFile) =>
          one.lastHash >= range.hashStart && endsAfter(range, one.firstHash);
        expect(own).toEqual(inputs.map((files) => files.filter(reaches)));
      }
      const reads = pieces.flatMap((piece) => piece.inputs.flat()).length;
      expect(reads).toBeLessThanOrEqual(1.25 * inputs.flat().length);
    },
  );
});

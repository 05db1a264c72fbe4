import { expect, test } from 'vitest';
import { SequenceMap } from '../../../src/base/collections/index.ts';
import { SimRandom } from '../../../src/sim/random.ts';

test.each([1, 2 ** 31 - 500, 2 ** 40])(
  'behaves like a sorted Map, with keys from %d on',
  (first) => {
    const random = new SimRandom(first % 1_000, 'sequence map');
    const below = (count: number) => random.uint32() % count;
    const map = new SequenceMap<number>();
    const model = new Map<number, number>();
    let next = first;
    for (let step = 0; step < 6_000; step++) {
      // Bursts alternate with times in which the map runs empty. Some keys stay long, and some come late or after a gap.
      const addsOf8 = step % 2_000 < 700 ? 6 : 2;
      const keys = [...model.keys()].sort((a, b) => a - b);
      if (below(8) < addsOf8) {
        next += below(50) === 0 ? below(5_000) : 1;
        const key = below(10) === 0 ? Math.max(first, next - below(300)) : next;
        map.set(key, step);
        model.set(key, step);
      } else {
        const key = keys[below(3) === 0 ? below(keys.length + 1) : below(2)] ?? keys[0] ?? next;
        expect(map.take(key)).toBe(model.get(key));
        model.delete(key);
      }
      expect(map.size).toBe(model.size);
      if (below(3) === 0)
        expect(map.lowest).toBe(model.size ? Math.min(...model.keys()) : undefined);
      if (step % 100 === 0) expect(map.entries()).toEqual([...model].sort(([a], [b]) => a - b));
    }
  },
);

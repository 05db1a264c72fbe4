import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { compareBytes } from '../../../src/base/bytes/index.ts';
import { SimRandom } from '../../../src/sim/index.ts';
import {
  type AttributeValue,
  type CompactItem,
  DISTANCE_FUNCTIONS,
  type DistanceFunction,
  decodeStoredItem,
  encodeStoredItem,
  hashBound,
  pack,
  packVector,
  shortestDecimal,
  storageKey,
  tableEnd,
} from '../../../src/state/item/index.ts';
import { VectorCache } from '../../../src/state/store/index.ts';
import { itemKey } from '../../../src/state/store/keys.ts';
import { encodeCompactValue, NO_LAYOUTS } from '../../../src/state/store/stored-value.ts';
import { ShardCodes } from '../../../src/state/store/vectors/cache.ts';
import {
  type Allocation,
  CodeMemory,
  codesOf,
  footprintOf,
} from '../../../src/state/store/vectors/code-memory.ts';
import { CodeRows, centreOf, QuantizedQuery } from '../../../src/state/store/vectors/codes.ts';
import {
  type Kernel,
  ReferenceKernel,
  simdKernel,
} from '../../../src/state/store/vectors/kernel.ts';
import { Search, type SearchOperation } from '../../../src/state/store/vectors/search.ts';
import { MemoryEngine, ReplicaStates } from '../../../src/storage/engine/index.ts';
import { keyOf } from '../../support/world.ts';

const N = (value: number): AttributeValue => ({ type: 'N', value: String(value) });

function vectorOf(random: SimRandom, length: number, size = 1): Float64Array {
  return Float64Array.from({ length }, () => Math.fround(random.between(-size, size)));
}

test.each([
  [16, 1],
  [16, 512],
  [784, 83],
  [4096, 31],
])('the SIMD kernel equals the reference at %i dimensions and %i rows', (dimensions, rows) => {
  const random = new SimRandom(rows, 'kernel');
  // The first row has the largest sum that there can be.
  const { codes: query } = new QuantizedQuery(new Float64Array(dimensions).fill(-1), 'COSINE');
  const codes = Int8Array.from({ length: rows * dimensions }, () => random.below(256));
  codes.fill(-128, 0, dimensions);
  const all = Array.from({ length: rows }, (_, row) => row);
  const dots = (kernel: Kernel | undefined, probe: Int16Array, chosen: readonly number[]) => {
    kernel?.codes.set(codes, 48);
    const results = kernel?.dots(probe, 48, chosen);
    const products = chosen.map((row) => results?.[row]);
    results?.fill(0);
    return products;
  };
  expect(dots(simdKernel(2 ** 18), query, [0])).toEqual([-128 * (query[0] as number) * dimensions]);
  const mixed = new QuantizedQuery(vectorOf(random, dimensions), 'COSINE').codes;
  for (const chosen of [all, all.filter((row) => row === 0 || random.once(4))])
    expect(dots(simdKernel(2 ** 18), mixed, chosen)).toEqual(
      dots(new ReferenceKernel(2 ** 18), mixed, chosen),
    );
});

test.each(DISTANCE_FUNCTIONS)('[I9] codes bound every cost by %s, with any centre', (distance) => {
  const random = new SimRandom(1, distance);
  const kernel = new ReferenceKernel(2 * 4096);
  for (let i = 0; i < 1500; i++) {
    const dimensions = random.once(200) ? 4096 : random.pick([1, 2, 3, 17, 64, 67]);
    const draw = () => {
      const drawn = vectorOf(random, dimensions, random.pick([0, 1e-42, 1e-9, 1, 1, 1, 3e38]));
      if (random.once(4)) drawn[0] = 1000;
      return random.once(5) ? drawn.map(Math.sign) : drawn;
    };
    const [asked, other] = [draw(), draw()];
    const near = asked.map((x) => Math.fround(x * random.between(0.99, 1)));
    const vector = random.pick([other, other, asked, near, asked.map((x) => -x)]);
    const neighbours = random.pick([[], [vector], [asked], [draw()], [vector, asked, draw()]]);
    const rows = new CodeRows(centreOf(neighbours, dimensions), 1);
    rows.set(0, vector);
    kernel.codes.set(rows.codes);
    const query = new QuantizedQuery(asked, distance);
    const cost = query.costOf(vector);
    const dots = kernel.dots(query.codes, 0, [0, 1]);
    const above = Math.fround(cost + Math.max(2 ** -149, Math.abs(cost) * 2 ** -23));
    const isKept = query.prune([0, 1], dots, rows, above).length === 1;
    const isEnclosed =
      query.bound(-1, dots, rows, 0) <= cost && cost <= query.bound(1, dots, rows, 0);
    expect(Number.isFinite(cost) && isKept && isEnclosed, `case ${i}`).toBe(true);
  }
});

test('codes survive compactions, and their memory grows and shrinks with them', () => {
  const arena = 4096;
  const [random, memory] = [new SimRandom(1, 'memory'), new CodeMemory(0, arena)];
  const stored: (readonly [Allocation, string])[] = [];
  const freeAny = () => {
    for (const [allocation, text] of stored.splice(random.below(stored.length), 1)) {
      expect(codesOf(allocation).join()).toBe(text);
      memory.free(allocation);
    }
  };
  for (const count of [600, 40, 300, 5]) {
    for (let i = 0; i < 1500; i++) {
      while (stored.length >= count) freeAny();
      const codes = Int8Array.from({ length: 1 + random.below(256) }, () => random.below(256));
      stored.push([memory.store(codes), codes.join()]);
    }
    const charged = stored.reduce((sum, [{ length }]) => sum + footprintOf(length), 0);
    expect(memory.bytes).toBeLessThanOrEqual(charged + 2 * arena);
  }
  while (stored.length > 0) freeAny();
  expect(memory.bytes).toBe(arena);
});

test('a float is shown with the fewest digits that stand for it', () => {
  const shown = [0.1, 16777217, 1 / 3, 3.4e38, 1e-45, 255, 0].map((x) =>
    shortestDecimal(Math.fround(x)),
  );
  expect(shown).toEqual([0.1, 16777216, 0.33333334, 3.4e38, 1e-45, 255, 0]);
});

const DIMENSIONS = 64;
const COUNT = 1050;

type Draw = (random: SimRandom) => Float64Array;

const uniform: Draw = (random) => vectorOf(random, DIMENSIONS);

/** Embeddings that share a mean, in which this dimension is large. */
function aroundMean(large: number): Draw {
  const mean = vectorOf(new SimRandom(large, 'mean'), DIMENSIONS, 2).fill(-40, large, large + 1);
  return (random) => uniform(random).map((x, i) => Math.fround(x + (mean[i] as number)));
}

const DISTRIBUTIONS: readonly Draw[] = [
  uniform,
  aroundMean(3),
  (random) => aroundMean(random.below(3))(random),
  (random) => vectorOf(random, DIMENSIONS, random.pick([0, 1e-30, 1, 1e30])),
  (random) => uniform(random).map((x) => Math.fround(1000 + x / 1e4)),
  (random) => uniform(random).map((x) => (x > 0.95 ? 1 : 0)),
];

/** The entries of one shard, with a cache and a clock. */
async function shardWith(
  bytesMax: number,
  distance: DistanceFunction = 'EUCLIDEAN',
  draw = uniform,
  count = COUNT,
) {
  const state = await new ReplicaStates(new MemoryEngine()).open(1);
  const clock = { now: 0, monotonic: () => clock.now };
  const cache = new VectorCache({ bytesMax, clock, work: { keys: 0 } });
  const codes = new ShardCodes(cache);
  const random = new SimRandom(1, 'entries');
  const vectors = new Map<number, Float64Array>();
  const set = (id: number, vector: Float64Array | undefined, lot = N(id % 1000)) => {
    const key = itemKey(storageKey(1, keyOf(String(id))));
    const v = { type: 'B', value: packVector(Array.from(vector ?? [], N)) } as const;
    const item = encodeStoredItem(new Map(Object.entries({ id: N(id), lot, v })));
    const value = vector && encodeCompactValue(pack(item) as CompactItem, 1);
    state.apply(state.appliedIndex + 1, 1, [{ key, value }]);
    codes.noteChange(key);
    if (vector) vectors.set(id, vector);
    else vectors.delete(id);
  };
  for (let id = 0; id < count; id++) set(id, draw(random));
  const query = draw(random);
  /** `between` is called after each slice. */
  const search = (more: Partial<SearchOperation> = {}, between = () => {}) => {
    const operation: SearchOperation = {
      from: hashBound(1, { high: 0, low: 0 }),
      to: tableEnd(1),
      index: { attribute: 'v', dimensions: DIMENSIONS, distance, filters: [LOT] },
      vector: packVector(Array.from(query, N)),
      limit: 10,
      filter: undefined,
      names: ['id'],
      ...more,
    };
    const running = new Search(operation, cache, NO_LAYOUTS, 50);
    for (let reads = 0; ; between()) {
      const before = state.work.keys;
      const outcome = running.step(codes, state);
      reads += state.work.keys - before;
      if (outcome === 'more') continue;
      const ids = outcome.hits.map(({ item }) => item && decodeStoredItem(item.json).get('id'));
      return { ...outcome, reads, ids: ids.map((id) => Number(id?.type === 'N' && id.value)) };
    }
  };
  const probe = new QuantizedQuery(query, distance);
  const best = () =>
    Array.from(vectors, ([id, vector]) => [id, probe.costOf(vector)] as const)
      .sort((a, b) => a[1] - b[1])
      .map(([id]) => id);
  return { clock, cache, codes, random, vectors, query, set, search, best };
}

const LOT = { name: 'lot', type: 'N' } as const;

describe('[I9] a search of a shard', () => {
  test.each(DISTANCE_FUNCTIONS)('by %s reads few entries once it is cached', async (distance) => {
    const { search, best } = await shardWith(2e6, distance);
    const [cold, warm] = [search(), search()];
    expect(cold.ids).toEqual(best().slice(0, 10));
    expect(warm.hits).toEqual(cold.hits);
    expect(cold.reads).toBeGreaterThanOrEqual(COUNT);
    expect(warm.reads).toBeLessThan(30);
  });

  test.each(DISTANCE_FUNCTIONS)(
    'by %s reads few embeddings that share a mean',
    async (distance) => {
      const { search, best } = await shardWith(2e6, distance, aroundMean(3));
      search();
      const { ids, reads } = search();
      expect(ids).toEqual(best().slice(0, 10));
      expect(reads).toBeLessThan(30);
    },
  );

  test('reads few entries after all were gradually replaced by those of another model', async () => {
    const { search, set, random } = await shardWith(2e6, 'COSINE', aroundMean(3), 200);
    const draw = aroundMean(9);
    for (let i = 0; i < 300; i++) {
      if (i % 20 === 0) search();
      set(i % 200, draw(random));
    }
    search();
    expect(search({ vector: packVector(Array.from(draw(random), N)) }).reads).toBeLessThan(30);
  });

  test.each(
    DISTANCE_FUNCTIONS.flatMap(
      (distance) =>
        [
          [distance, 'with'],
          [distance, 'without'],
        ] as const,
    ),
  )('by %s equals brute force while the data drifts, %s WebAssembly', async (distance, runtime) => {
    if (runtime === 'without') vi.stubGlobal('WebAssembly', undefined);
    onTestFinished(() => void vi.unstubAllGlobals());
    const { search, set, random, vectors, codes, cache } = await shardWith(
      2e6,
      distance,
      uniform,
      0,
    );
    for (const draw of DISTRIBUTIONS) {
      for (let step = 0; step < 8; step++) {
        for (let i = 0; i < 20; i++)
          set(random.below(120), random.once(8) ? undefined : draw(random));
        const asked = random.pick([draw, draw, random.pick(DISTRIBUTIONS)])(random);
        const query = new QuantizedQuery(asked, distance);
        const all = Array.from(vectors, ([id, vector]) => ({
          id,
          cost: query.costOf(vector),
          key: storageKey(1, keyOf(String(id))),
        }));
        all.sort((a, b) => a.cost - b.cost || compareBytes(a.key, b.key));
        const { ids } = search({ vector: packVector(Array.from(asked, N)) });
        expect(ids).toEqual(all.slice(0, 10).map(({ id }) => id));
      }
    }
    const arena = codes.from(new Uint8Array())?.codes.arena;
    expect(arena?.kernel instanceof ReferenceKernel).toBe(runtime === 'without');
    codes.clear();
    expect([cache.bytes, arena?.usedBytes]).toEqual([0, 0]);
  });

  test('counts for the working set of the cache for an hour', async () => {
    const { search, cache, clock } = await shardWith(2e6, 'COSINE', uniform, 100);
    expect(cache.report()).toBeUndefined();
    search();
    expect(cache.report()).toEqual({ activeBytes: cache.bytes, maxBytes: 2e6 });
    clock.now += 3_600_000;
    expect(cache.report()?.activeBytes).toBe(0);
  });

  test('reads the names of its projection once, not for each attribute of each hit', async () => {
    const { search, best } = await shardWith(2e6);
    let reads = 0;
    const get = () => {
      reads++;
      return 'id';
    };
    expect(search({ names: Object.defineProperty([], 0, { get }) }).ids).toEqual(
      best().slice(0, 10),
    );
    expect(reads).toBe(1);
  });

  test('is complete under a filter that one entry in a thousand meets', async () => {
    const { search, best } = await shardWith(2e6);
    const left = { kind: 'path', path: ['lot'] } as const;
    const right = { kind: 'value', value: N(7) } as const;
    const filter = { kind: 'compare', comparator: '=', left, right } as const;
    const expected = best().filter((id) => id % 1000 === 7);
    expect([search({ filter }).ids, search({ filter }).ids]).toEqual([expected, expected]);
  });

  test('keeps a part of an index that is larger than the cache, and streams the rest', async () => {
    const { search, best, cache } = await shardWith(300_000);
    const [, second, third] = [search(), search(), search()];
    expect(third).toMatchObject({ ids: best().slice(0, 10), lacksRoom: true, reads: second.reads });
    expect(third.reads).toBeLessThan(0.75 * COUNT);
    expect(cache.bytes).toBeLessThanOrEqual(300_000);
  });

  test('reads only the entries that have changed', async () => {
    const { search, best, set, query } = await shardWith(2e6);
    const [first = 0] = search().ids;
    set(first, undefined);
    set(COUNT, query);
    set(
      best().at(-1) ?? 0,
      query.map((x) => Math.fround(1.01 * x)),
    );
    const { ids, reads } = search();
    expect(ids).toEqual(best().slice(0, 10));
    expect(reads).toBeLessThan(30);
  });

  test('takes filter values as long as an item, and its blocks do not grow with them', async () => {
    const { search, best, set, query } = await shardWith(1e8);
    const left = { kind: 'path', path: ['lot'] } as const;
    const value = { type: 'S', value: 'x'.repeat(400_000) } as const;
    const filter = {
      kind: 'compare',
      comparator: '>',
      left,
      right: { kind: 'value', value },
    } as const;
    search();
    // These entries are neighbours, and each search takes one more of them into their block. Equal values would be shared.
    const place = (id: number) => storageKey(1, keyOf(String(id)));
    const ids = best()
      .sort((a, b) => compareBytes(place(a), place(b)))
      .slice(0, 6);
    const reads = ids.map((id) => {
      set(id, query, { ...value, value: `${value.value}${id}` });
      return search({ limit: 1 }).reads;
    });
    expect(search({ filter }).ids).toEqual(ids);
    expect(Math.max(...reads), 'the block is read again').toBeGreaterThan(40);
  });

  test('returns only so many bytes of JSON, and says how long the other hits are', async () => {
    const { search, set, query } = await shardWith(2e6);
    // Each has a size of 1 KB, and six times as much JSON.
    for (const id of [1, 2, 3]) set(id, query, { type: 'S', value: '\u0001'.repeat(1000) });
    const { hits } = search({ limit: 3, names: ['lot'], bytesMax: 13_000 });
    expect(hits.map(({ item }) => item?.json.length)).toEqual([6016, 6016, undefined]);
    expect(hits.map(({ bytes }) => bytes)).toEqual([6016, 6016, 6016]);
  });

  test('finds the next best if its candidates are deleted before they are scored', async () => {
    const { search, best, set } = await shardWith(2e6);
    search();
    let slices = 0;
    const { ids } = search({}, () => {
      if (++slices === COUNT / 50) for (const id of best().slice(0, 10)) set(id, undefined);
    });
    expect(ids).toEqual(best().slice(0, 10));
  });

  test('that takes long says where it has ended, and the rest has the other hits', async () => {
    const { search, best, clock } = await shardWith(0);
    const first = search({}, () => (clock.now += 100));
    const rest = search(first.next && { from: first.next });
    expect([first.next !== undefined, rest.next]).toEqual([true, undefined]);
    expect(first.ids.filter((id) => rest.ids.includes(id))).toEqual([]);
    expect([...first.ids, ...rest.ids]).toEqual(expect.arrayContaining(best().slice(0, 10)));
  });
});

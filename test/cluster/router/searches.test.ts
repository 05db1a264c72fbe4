import { expect, test } from 'vitest';
import { wait } from '../../../src/base/ports/index.ts';
import { hashBound, tableEnd } from '../../../src/state/item/index.ts';
import type { GroupReply, SearchOperation } from '../../../src/state/store/index.ts';
import { FakeCluster, mapOf, tableOf } from './fake-cluster.ts';

const SLICE_MS = 5;
const SHARDS = 4;

/** A node whose processor is shared equally by the parts in flight. A search of all shards takes `costMs` of it. */
class Scene {
  readonly fake = new FakeCluster(mapOf(1, [tableOf(1), tableOf(2)]));
  readonly clock = this.fake.time.process('node').clock;
  costMs = 0;
  hitBytes = 1;
  latencyMs = 0;
  stalledUntil = 0;
  partsMax = 0;
  #parts = 0;

  constructor() {
    this.fake.leader = 'n2';
    this.fake.onGroup = (_, request) =>
      request.kind === 'search-vectors' ? this.#serve(request.operation) : { kind: 'unknown' };
  }

  async #serve({ from, bytesMax = 0 }: SearchOperation): Promise<GroupReply> {
    this.partsMax = Math.max(this.partsMax, ++this.#parts);
    await wait(this.clock, Math.max(this.latencyMs, this.stalledUntil - this.clock.monotonic()));
    for (let left = this.costMs / SHARDS; left > 0; left -= SLICE_MS)
      await wait(this.clock, SLICE_MS * this.#parts);
    this.#parts--;
    const bytes = this.hitBytes;
    const item = bytes <= bytesMax ? { size: bytes, json: new Uint8Array() } : undefined;
    return {
      kind: 'hits',
      hits: [{ cost: 0, key: from, bytes, item }],
      next: undefined,
      lacksRoom: false,
    };
  }

  async search(table = 1, onBackoff?: () => void) {
    const start = this.clock.monotonic();
    const range = { from: hashBound(table, { high: 0, low: 0 }), to: tableEnd(table), limit: 1 };
    const found = await this.fake.router.search(tableOf(table), range as SearchOperation, {
      onBackoff,
    });
    return { ...found, ms: this.clock.monotonic() - start };
  }

  burst(count: number, search = (_: number) => this.search()) {
    return this.fake.time.settle(
      Promise.all(Array.from({ length: count }, (_, i) => search(i))),
      120_000,
    );
  }
}

type Results = Awaited<ReturnType<Scene['burst']>>;
const served = (results: Results) =>
  results.filter(({ kind, ms }) => kind === 'hits' && ms < 8_000);
const refused = (results: Results) => results.filter(({ kind }) => kind === 'overloaded');

test('[Q1] of a burst on a node that has become busy, the searches that can finish do, and the rest are refused early', async () => {
  const scene = new Scene();
  expect(served(await scene.burst(80))).toHaveLength(80);
  scene.costMs = 200;
  const results = await scene.burst(80);
  expect(served(results).length).toBeGreaterThanOrEqual(32);
  expect(served(results).length + refused(results).length).toBe(80);
  expect(refused(results).filter(({ ms }) => ms < 1_500).length).toBeGreaterThanOrEqual(43);
  // No work was spent on a search that was refused.
  expect(scene.fake.asked).toHaveLength(SHARDS * (80 + served(results).length));
});

test('[Q1] an overload that never pauses is served at full speed, and its excess is refused on arrival', async () => {
  const scene = new Scene();
  scene.costMs = 200;
  const results = await scene.burst(600, (i) =>
    wait(scene.clock, 50 * i).then(() => scene.search()),
  );
  expect(served(results).length).toBeGreaterThan(170);
  expect(served(results).length + refused(results).length).toBe(600);
  expect(refused(results).filter(({ ms }) => ms === 0).length).toBeGreaterThan(380);
});

test('[Q1] one stall, as of a cold cache, refuses no search', async () => {
  const scene = new Scene();
  scene.costMs = 20;
  scene.stalledUntil = scene.clock.monotonic() + 2_500;
  expect(served(await scene.burst(80))).toHaveLength(80);
});

test('[Q1] latency, as of long turns or a slow network, is not taken for work', async () => {
  const scene = new Scene();
  scene.latencyMs = 700;
  expect(served(await scene.burst(80))).toHaveLength(80);
});

test.each([
  { costMs: 200, latencyMs: 300, servedMin: 26, refusedByMs: 2_000 },
  { costMs: 100, latencyMs: 400, servedMin: 46, refusedByMs: 3_000 },
  { costMs: 80, latencyMs: 800, servedMin: 36, refusedByMs: 2_500 },
  { costMs: 800, latencyMs: 0, servedMin: 8, refusedByMs: 2_500 },
])(
  '[Q1] most of the excess is refused early if a search takes $costMs ms of work and $latencyMs ms of latency',
  async ({ servedMin, refusedByMs, ...node }) => {
    const results = await Object.assign(new Scene(), node).burst(120);
    const times = refused(results).map(({ ms }) => ms);
    expect(served(results).length).toBeGreaterThanOrEqual(servedMin);
    expect(served(results).length + times.length).toBe(120);
    expect(times.filter((ms) => ms < refusedByMs).length).toBeGreaterThan(0.75 * times.length);
  },
);

test('[Q1] the excess does not wait for the end of very slow searches', async () => {
  const scene = new Scene();
  scene.fake.leader = 'n1';
  scene.costMs = 3_000;
  const results = await scene.burst(80);
  expect(served(results)).toHaveLength(2);
  expect(refused(results).filter(({ ms }) => ms < 3_500).length).toBeGreaterThanOrEqual(76);
});

test('[Q1] a search does not wait behind those of another index', async () => {
  const scene = new Scene();
  scene.costMs = 200;
  const results = await scene.burst(81, (i) => scene.search(i < 80 ? 1 : 2));
  expect(served(results.slice(80))[0]?.ms).toBeLessThan(1_000);
});

test('[Q1] searches of a group that does not respond all back off', async () => {
  const scene = new Scene();
  scene.fake.onGroup = () => ({ kind: 'unknown' });
  const backedOff = new Set<number>();
  const results = await scene.burst(5, (i) => scene.search(1, () => void backedOff.add(i)));
  expect(results.map(({ kind }) => kind)).toEqual(Array(5).fill('unavailable'));
  expect(backedOff.size).toBe(5);
});

test('[Q1] two searches with large results run at a time, and the excess is told to ask for less', async () => {
  const scene = new Scene();
  scene.hitBytes = 1_100_000;
  const ofBoth = (i: number) => scene.search(1 + (i % 2));
  await scene.burst(2, ofBoth);
  scene.costMs = 200;
  scene.partsMax = 0;
  const results = await scene.burst(80, ofBoth);
  expect(scene.partsMax).toBe(2 * SHARDS);
  expect(served(results).length).toBeGreaterThanOrEqual(20);
  expect(served(results).length + refused(results).length).toBe(80);
  expect(results.at(-1)).toMatchObject({ message: expect.stringContaining('Lower TopK') });
});

test('the limit that the gauge shows grows while searches are fast, and ends with them', async () => {
  const scene = Object.assign(new Scene(), { latencyMs: 100 });
  const { searches } = scene.fake.router;
  const limits: number[] = [];
  await scene.burst(80, () => scene.search().finally(() => limits.push(searches.limit)));
  expect(limits[0]).toBeLessThan(5);
  expect(Math.max(...limits)).toBe(32);
  expect(searches.limit).toBe(0);
});

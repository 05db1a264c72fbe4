import { mkdtemp, open, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { toHex, utf8 } from '../../../src/base/bytes/index.ts';
import { encodeStub, FRAGMENT_BYTES } from '../../../src/platform/lmdb/fragments.ts';
import { openLmdb } from '../../../src/platform/lmdb/index.ts';
import { advance, lookupOf } from '../../../src/platform/lmdb/key-lookups.ts';
import { DATA_FILE, RECORDS } from '../../../src/platform/lmdb/options.ts';
import { head, PAGE_BYTES } from '../../../src/platform/lmdb/page-format.ts';
import { fetchRange } from '../../../src/platform/lmdb/range-fetches.ts';
import { namedTree } from '../../../src/platform/lmdb/tree-reader.ts';
import { type Cursor, type Engine, MAX_KEY_BYTES } from '../../../src/storage/engine/index.ts';
import { packedWrites } from '../../storage/engine/packed-writes.ts';
import { Prng } from '../../support/prng.ts';
import { seeds } from '../../support/seeds.ts';

const ALL = { from: Uint8Array.of(0), to: new Uint8Array(8).fill(0xff) };
const HOLES = 400;
const KEY = utf8('large');

let directory = '';
let engine: Engine;
const put = (key: Uint8Array, value: Uint8Array | undefined) =>
  engine.commit([{ key, value }]).durable;
const fileBytes = () => (engine.usage?.usedBytes ?? 0) + (engine.usage?.reusableBytes ?? 0);
/** Resolves with the number of records, or with the damage. */
const scrubbed = () =>
  new Promise<number | string>((resolve) => {
    engine.onScrubbed = resolve;
    engine.onDamage = ({ reason }) => resolve(reason);
  });
/** Each fragment of this value begins with its number. */
const numbered = (fragments: number) =>
  utf8(
    Array.from({ length: fragments }, (_, i) => `fragment ${i};`.padEnd(FRAGMENT_BYTES)).join(''),
  );

/** The file has many free pages, of which few are adjacent. */
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-fragments-'));
  engine = await openLmdb(directory);
  const keys = Array.from({ length: 2 * HOLES }, (_, i) => utf8(`small ${1000 + i}`));
  await engine.commit(keys.map((key) => ({ key, value: new Uint8Array(4_300) }))).durable;
  const deleted = keys.filter((_, i) => i % 2 === 1);
  await engine.commit(deleted.map((key) => ({ key, value: undefined }))).durable;
  // LMDB reuses pages only after a further commit.
  await put(utf8('last'), utf8('commit'));
});
afterEach(async () => {
  await engine.close();
  await rm(directory, { recursive: true });
});

test('[E15] long values do not make a file with holes grow', async () => {
  let grown = 0;
  for (let i = 0; i < 8; i++) {
    const before = fileBytes();
    await put(utf8(`large ${i}`), new Uint8Array(300_000));
    if (fileBytes() > before) grown++;
  }
  expect(grown).toBe(0);
});

test('[E15] a long value gets adjacent pages once few pages are free', async () => {
  for (let i = 0; i < 12; i++) await put(utf8(`large ${i}`), new Uint8Array(300_000));
  const value = numbered(30);
  await put(KEY, value);
  expect((await readFile(join(directory, DATA_FILE))).includes(Buffer.from(value))).toBe(true);
});

test.each(seeds(2))(
  '[E15] every read finds whole values, and no fragment stays: seed %i',
  async (seed) => {
    const random = new Prng(seed);
    const pick = <T>(all: readonly T[]) => all[random.below(all.length)] as T;
    // Some keys continue with what could be the number of another one's fragment.
    const keys = [[1], [1, 0], [1, 0, 0], [1, 0, 1], [2], [0xff, 0xff, 0xff]].map((key) =>
      Uint8Array.from(key),
    );
    keys.push(new Uint8Array(MAX_KEY_BYTES).fill(3));
    const lengths = [0, 12, FRAGMENT_BYTES, FRAGMENT_BYTES + 1, 2 * FRAGMENT_BYTES, 50_000];
    const model = new Map<string, string>();
    const digest = (value: Uint8Array) =>
      `${value.length} ${Buffer.from(value).toString('base64')}`;
    const read = (cursor: Cursor) => {
      const found: [string, string][] = [];
      for (let pair = cursor.next(); pair; pair = cursor.next())
        if (keys.some((key) => toHex(key) === toHex(pair.key)))
          found.push([toHex(pair.key), digest(pair.value)]);
        else expect(Buffer.from(pair.key).toString('latin1')).toMatch(/^(small|last|stored)/);
      return found;
    };
    const expected = () => [...model].sort(([a], [b]) => (a < b ? -1 : 1));
    for (let step = 0; step < 40; step++) {
      const key = pick(keys);
      const value = random.once(5) ? undefined : random.bytes(pick(lengths));
      const [snapshot, before] = [engine.snapshot(), expected()];
      if (random.once(2)) await put(key, value);
      else {
        // As in a flush, each stored piece fits into one page.
        const packed = packedWrites({ key, value });
        const pieces = Array.from({ length: Math.ceil(packed.length / 8_000) }, (_, i) => ({
          key: utf8(`stored ${i}`),
          value: packed.subarray(8_000 * i, 8_000 * (i + 1)),
        }));
        await engine.commit(pieces).durable;
        await engine.commitStored(pieces.map((piece) => piece.key)).durable;
        await engine.commit(pieces.map((piece) => ({ ...piece, value: undefined }))).durable;
      }
      if (value) model.set(toHex(key), digest(value));
      else model.delete(toHex(key));
      const got = engine.get(key);
      expect(got && digest(got)).toBe(model.get(toHex(key)));
      if (step % 8 === 7) {
        expect(read(snapshot.verified(ALL).range(ALL))).toEqual(before);
        expect(read(engine.range({ ...ALL, reverse: true })).reverse()).toEqual(expected());
      }
      const replaced = snapshot.replaced();
      const old = replaced.get(key);
      replaced.end();
      expect(old && digest(old)).toBe(new Map(before).get(toHex(key)));
      snapshot.close();
    }
    const deleted = await engine.deleteFirst({ ...ALL, keys: 1e6, bytes: 1e9 });
    expect(deleted.keys).toBe(HOLES + 1 + model.size);
    expect(await scrubbed()).toBe(0);
  },
);

test('[E15] a value that looks like a stub is returned as it is', async () => {
  const stub = encodeStub(KEY, { length: 9_000, checksums: [1, 2] });
  for (const value of [stub, stub.subarray(0, -4)]) {
    await put(KEY, value);
    expect(toHex(engine.get(KEY) as Uint8Array)).toBe(toHex(value));
  }
});

test('[E15] the scrub accepts stubs and fragments, and a deletion counts the whole value', async () => {
  await put(KEY, numbered(5));
  expect(await scrubbed()).toBe(HOLES + 1 + 1 + 5);
  const deleted = await engine.deleteFirst({ from: KEY, to: utf8('largf'), keys: 9, bytes: 1e9 });
  expect(deleted).toMatchObject({ keys: 1, bytes: KEY.length + 5 * FRAGMENT_BYTES });
});

test.each([
  ['a read', () => expect(() => engine.get(KEY)).toThrow('fragment 3 fails its checksum')],
  ['the scrub', () => {}],
])('[F4] %s reports a flipped bit in a fragment under the key of its value', async (_, read) => {
  await put(KEY, numbered(5));
  const path = join(directory, DATA_FILE);
  const place = (await readFile(path)).indexOf('fragment 3;');
  const file = await open(path, 'r+');
  await file.write('F', place);
  await file.close();
  const damaged = new Promise<Uint8Array>((resolve) => {
    engine.onDamage = ({ key }) => resolve(key);
  });
  read();
  expect(toHex(await damaged)).toBe(toHex(KEY));
});

test('[E12] the fetch of a key or a range reads every fragment, and waits for few of them', async () => {
  await put(KEY, numbered(20));
  const bytes = await readFile(join(directory, DATA_FILE));
  const pageAt = (number: number) => bytes.subarray(number * PAGE_BYTES, (number + 1) * PAGE_BYTES);
  const tree = namedTree(pageAt, head(pageAt(0), pageAt(1)).main, RECORDS.name);
  const wanted = Array.from({ length: 20 }, (_, i) =>
    Math.floor(bytes.indexOf(`fragment ${i};`) / PAGE_BYTES),
  );
  /** A read that does not wait starts the disk, which has finished all such reads after the next wait. */
  function fetchWith(fetch: (file: Parameters<typeof fetchRange>[0]) => void) {
    const [started, cached] = [new Set<number>(), new Set<number>()];
    let waited = 0;
    const has = (number: number, waits: boolean) => {
      started.add(number);
      if (cached.has(number) || !waits) return cached.has(number);
      waited++;
      for (const one of started) cached.add(one);
      return true;
    };
    fetch({
      page: (number, _level, _tree, waits) => (has(number, waits) ? pageAt(number) : undefined),
      pageAt: (number) => pageAt(has(number, true) ? number : 0),
      pages: (from, _to, waits) => Number(has(from, waits)),
      isSlow: () => false,
    });
    expect(wanted.filter((number) => !cached.has(number))).toEqual([]);
    expect(waited).toBeLessThan(8);
  }
  fetchWith((file) => {
    const lookup = lookupOf(KEY, tree);
    while (!advance(file, lookup, true));
  });
  const range = { from: KEY, to: utf8('largf'), keys: 9, bytes: 1e9 };
  fetchWith((file) =>
    fetchRange(file, tree, range, { wanted: range, first: 0, stride: 0, leaves: 1 }),
  );
});

import { spawnSync } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rename, rm, statfs } from 'node:fs/promises';
import Module, { createRequire } from 'node:module';
import { release, tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from 'vitest';
import { utf8 } from '../../../src/base/bytes/index.ts';
import { openLmdb } from '../../../src/platform/lmdb/index.ts';
import { nowaitRead } from '../../../src/platform/lmdb/nowait-read.ts';
import { FETCHES_MAX } from '../../../src/storage/engine/engine.ts';
import type { Engine, Wanted, WantedRange } from '../../../src/storage/engine/index.ts';
import { Prng } from '../../support/prng.ts';

const RECORDS = 20_000;
const TMPFS = 0x01021994;
const EXT4 = 0xef53;
const keyOf = (i: number) => utf8(`0000t${1e6 + i}`);
/** Some values have many pages of their own. */
const textOf = (i: number) => utf8(`${i}`.padEnd(i % 500 === 250 ? 150_000 : 900, '.'));

/** The number of times that this thread has waited for the disk in an access to memory (proc_pid_stat(5)). */
function majorFaults(): number {
  const stat = readFileSync('/proc/thread-self/stat', 'latin1');
  return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[9]);
}

const { type } = await statfs(tmpdir());
const hasDisk = process.platform === 'linux' && type !== TMPFS;

describe.runIf(hasDisk)('an engine whose file is not in memory', () => {
  let directory = '';
  let engine: Engine;
  let notices: string[] = [];
  const fetch = (wanted: Wanted) => new Promise<void>((resolve) => engine.fetch(wanted, resolve));

  /** Returns the page faults of reading a key, or a range as far as it is wanted. */
  function faultsOf(wanted: Wanted): number {
    const before = majorFaults();
    if (wanted instanceof Uint8Array) engine.get(wanted);
    else {
      const cursor = engine.range(wanted);
      for (let keys = 0, bytes = 0; keys < wanted.keys && bytes < wanted.bytes; keys++) {
        const pair = cursor.next();
        if (!pair) break;
        bytes += pair.value.length;
      }
      cursor.close();
    }
    return majorFaults() - before;
  }

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'flotilla-lmdb-'));
    const filled = await openLmdb(directory);
    // Several commits leave the leaves out of order in the file.
    for (let part = 0; part < 20; part++) {
      const some = Array.from({ length: RECORDS }, (_, i) => i).filter(
        (i) => (i * 7 + (i >> 3)) % 20 === part,
      );
      await filled.commit(some.map((i) => ({ key: keyOf(i), value: textOf(i) }))).durable;
    }
    await filled.close();
  });
  beforeEach(async () => {
    spawnSync('dd', [`if=${join(directory, 'data.mdb')}`, 'iflag=nocache', 'count=0']);
    notices = [];
    engine = await openLmdb(directory, { notice: (text) => notices.push(text) });
    // This also loads the code that reads.
    faultsOf({ from: keyOf(0), to: keyOf(2), keys: 2, bytes: 1e6 });
    faultsOf(keyOf(0));
  });
  afterEach(() => engine.close());
  afterAll(() => rm(directory, { recursive: true }));

  it('[E12] reads stop the thread and turn it cold, unless they were fetched', async () => {
    const keys = Array.from({ length: FETCHES_MAX }, (_, i) => keyOf(125 * i + 125));
    const others = keys.map((_, i) => keyOf(125 * i + 60));
    expect(others.reduce((sum, key) => sum + faultsOf(key), 0)).toBeGreaterThan(keys.length / 2);
    await expect.poll(() => engine.isCold).toBe(true);
    await Promise.all(keys.map(fetch));
    expect(keys.map(faultsOf).filter((faults) => faults > 0)).toEqual([]);
    const absent = utf8(`0000t${1e6 + 18_000}-`);
    await fetch(absent);
    expect(faultsOf(absent)).toBe(0);
  });

  it('[E12] keys and ranges are fetched without the optional library, too', async () => {
    const loader = Module as unknown as { _resolveFilename(...args: unknown[]): string };
    const resolve = loader._resolveFilename.bind(loader);
    const spy = vi
      .spyOn(loader, '_resolveFilename')
      .mockImplementation((name, ...rest) =>
        resolve(name === 'koffi' ? 'not-installed' : name, ...rest),
      );
    onTestFinished(() => spy.mockRestore());
    const keys = Array.from({ length: 100 }, (_, i) => keyOf(125 * i + 125));
    const wanted = [...keys, { from: keyOf(15_000), to: keyOf(15_400), keys: 400, bytes: 1e6 }];
    await Promise.all(wanted.map(fetch));
    expect(spy.mock.calls.map(([name]) => name)).toContain('koffi');
    expect(wanted.map(faultsOf).filter((faults) => faults > 0)).toEqual([]);
    expect(faultsOf(keyOf(18_000))).toBeGreaterThan(0);
    expect(notices).toEqual([]);
  });

  it('[E12] a read that does not wait starts the disk, and finds its page later', async () => {
    const file = join(directory, 'data.mdb');
    const fd = openSync(file, 'r');
    onTestFinished(() => closeSync(fd));
    const read = nowaitRead(createRequire(import.meta.url).resolve('koffi'), fd);
    if (!read) {
      const isSupported = type === EXT4 && Number.parseInt(release(), 10) > 5;
      expect(isSupported, 'this system offers such reads').toBe(false);
      return;
    }
    const pages = Array.from({ length: 100 }, (_, i) => ({
      at: i * 163_840,
      into: Buffer.alloc(8192),
    }));
    const missing = () => pages.filter(({ at, into }) => !read(into, into.length, at)).length;
    expect(missing()).toBeGreaterThan(0);
    await expect.poll(missing).toBe(0);
    const whole = readFileSync(file);
    expect(pages.every(({ at, into }) => into.equals(whole.subarray(at, at + into.length)))).toBe(
      true,
    );
    expect(() => read(Buffer.alloc(100), 101, 0)).toThrow(RangeError);
  });

  it('[E12] ranges are fetched as far as they are wanted, in both directions, also after commits', async () => {
    const random = new Prng(1);
    for (let first = 500; first < RECORDS - 500; first += 500) {
      const range: WantedRange = {
        from: keyOf(first + random.below(250)),
        to: keyOf(first + 250 + random.below(250)),
        reverse: random.once(2),
        keys: random.once(3) ? 1 + random.below(20) : 400,
        bytes: random.once(3) ? 30_000 : 1e6,
      };
      if (random.once(4)) await engine.commit([{ key: keyOf(1), value: textOf(first) }]).durable;
      await fetch(range);
      expect(faultsOf(range), `from ${first}`).toBe(0);
    }
  });

  it('[E12] the threads end with the engine, also in the middle of their work', async () => {
    const threads = () => readdirSync('/proc/self/task');
    const before = threads();
    const all = { from: keyOf(0), to: keyOf(RECORDS), keys: RECORDS, bytes: 1e9 };
    await fetch(keyOf(7));
    expect(threads().filter((id) => !before.includes(id))).not.toEqual([]);
    for (let i = 0; i < FETCHES_MAX; i++) engine.fetch(all, () => {});
    await engine.close();
    await expect.poll(() => threads().length).toBeLessThan(before.length);
  });

  it('[E12] if no thread can start, fetches end all the same, and the operator is told', async () => {
    const file = join(directory, 'data.mdb');
    await rename(file, `${file}.away`);
    await Promise.all([fetch(keyOf(9_000)), fetch(keyOf(9_100))]);
    await rename(`${file}.away`, file);
    expect(notices).toEqual([expect.stringMatching(/^0 threads are left to read .*ENOENT/)]);
    await fetch(keyOf(9_200));
    expect(engine.isCold).toBe(false);
    expect(engine.get(keyOf(9_000))).toEqual(textOf(9_000));
  });
});

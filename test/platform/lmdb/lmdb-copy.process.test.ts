import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  cpSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { open } from 'lmdb';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import { copyAttributes } from '../../../src/platform/lmdb/file-attributes.ts';
import { openLmdb } from '../../../src/platform/lmdb/index.ts';
import { ENVIRONMENT, RECORDS } from '../../../src/platform/lmdb/options.ts';
import type { Engine, EngineCopy } from '../../../src/storage/engine/index.ts';
import { collect } from '../../storage/engine/contract.ts';
import { Prng } from '../../support/prng.ts';
import { includesTier } from '../../tiers.ts';
import { makeSmallFileSystem } from './small-file-system.ts';

const SECRET = 'secret';
const ALL = { from: Uint8Array.of(0), to: Uint8Array.of(0xff) };
const KEYS = 5_000;
const CHILD = new URL('./lmdb-copy-child.ts', import.meta.url).pathname;

function newDirectory(): string {
  const parent = mkdtempSync(join(tmpdir(), 'flotilla-copy-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  return join(parent, 'engine');
}

const keyOf = (i: number) => `kept ${String(i).padStart(6, '0')}`;

/** An engine with what it must have. Most of its file are the free pages of records that had the secret. */
class Modelled {
  readonly engine: Engine;
  readonly wanted = new Map<string, string>();
  readonly #random = new Prng(1);

  private constructor(engine: Engine) {
    this.engine = engine;
  }

  static async in(directory: string): Promise<Modelled> {
    const modelled = new Modelled(await openLmdb(directory, { freeBytesMin: 0 }));
    const { engine } = modelled;
    const value = utf8(SECRET.repeat(300));
    await engine.commit(
      Array.from({ length: KEYS }, (_, i) => ({
        key: utf8(`gone ${SECRET} ${10_000 + i}`),
        value,
      })),
    ).durable;
    await modelled.#write(Array.from({ length: KEYS }, (_, i) => [keyOf(i), `${i}`.padEnd(100)]));
    await engine.deleteFirst({ from: utf8('gone'), to: utf8('gonf'), keys: KEYS, bytes: 1e9 });
    return modelled;
  }

  /** Puts and deletes records of all sizes, before, among and behind the others. */
  change(count = 30): Promise<void> {
    const below = (end: number) => this.#random.uint32() % end;
    return this.#write(
      Array.from({ length: count }, () => {
        const key = `${['a', '', '', 'z'][below(4)]}${keyOf(below(KEYS))}`;
        const length = below(40) === 0 ? 30_000 : 50;
        return [key, below(3) === 0 ? undefined : `${below(1e9)}`.padEnd(length)];
      }),
    );
  }

  async #write(changes: readonly (readonly [string, string | undefined])[]): Promise<void> {
    const sorted = [...new Map(changes)].sort(([a], [b]) => (a < b ? -1 : 1));
    await this.engine.commit(
      sorted.map(([key, value]) => ({
        key: utf8(key),
        value: value === undefined ? undefined : utf8(value),
      })),
    ).durable;
    for (const [key, value] of sorted) {
      if (value === undefined) this.wanted.delete(key);
      else this.wanted.set(key, value);
    }
  }

  /** A verified read also compares the digests. */
  expectIn(engine = this.engine): void {
    const snapshot = engine.snapshot();
    const found = collect(snapshot.verified(ALL).range(ALL));
    snapshot.close();
    const wrong = found.filter(
      ({ key, value }) => this.wanted.get(utf8Text(key)) !== utf8Text(value),
    );
    expect([found.length, wrong.length]).toEqual([this.wanted.size, 0]);
  }

  async expectAfterStart(directory: string): Promise<void> {
    const engine = await openLmdb(directory);
    this.expectIn(engine);
    expect(readdirSync(directory)).not.toContain('copy');
    await engine.close();
  }
}

/** Calls `between` after each step. */
async function compact(copy: EngineCopy, between = async () => {}): Promise<void> {
  try {
    for (let phase = ''; phase !== 'verified'; await between())
      ({ phase } = await copy.step(4 << 20));
    await copy.replace();
    await between();
  } finally {
    await copy.end();
  }
  await between();
}

function scrubbed(engine: Engine): Promise<number> {
  return new Promise((resolve, reject) => {
    engine.onScrubbed = resolve;
    engine.onDamage = ({ reason }) => reject(new Error(reason));
  });
}

describe('the compaction of LMDB', () => {
  it('[E16] shrinks the file, leaves no deleted byte, and has all commits that came meanwhile', async () => {
    const directory = newDirectory();
    const file = join(directory, 'data.mdb');
    const modelled = await Modelled.in(directory);
    const { engine } = modelled;
    const before = statSync(file).size;
    expect(readFileSync(file).includes(SECRET)).toBe(true);
    await compact(engine.beginCopy());
    expect(statSync(file).size).toBeLessThan(before / 10);
    expect(readFileSync(file).includes(SECRET)).toBe(false);
    expect(readdirSync(directory).sort()).toEqual(['data.mdb', 'lock.mdb', 'scrub']);
    let isBusy = true;
    const writing = (async () => {
      for (let i = 0; isBusy; i++) await modelled.change(i % 5 === 0 ? 700 : 30);
    })();
    for (let i = 0; i < 3; i++) await compact(engine.beginCopy());
    isBusy = false;
    await writing;
    modelled.expectIn();
    expect(await scrubbed(engine)).toBeGreaterThanOrEqual(modelled.wanted.size);
    // A file that is still open or mapped would keep its space.
    if (process.platform === 'linux')
      expect(readFileSync('/proc/self/maps', 'utf8')).not.toContain(`${file} (deleted)`);
    await engine.close();
    await modelled.expectAfterStart(directory);
  });

  it('[E16] [E13] a snapshot outlives the file, and still compares its changes', async () => {
    const { engine } = await Modelled.in(newDirectory());
    const [key, value] = [utf8(keyOf(7)), utf8('new')];
    const old = engine.get(key);
    const snapshot = engine.snapshot();
    const copy = engine.beginCopy();
    while ((await copy.step(4 << 20)).phase !== 'verified');
    await copy.replace();
    let hasEnded = false;
    const ending = copy.end().then(() => (hasEnded = true));
    await engine.commit([{ key, value }]).durable;
    const replaced = snapshot.replaced();
    expect([engine.get(key), replaced.get(key), hasEnded]).toEqual([value, old, false]);
    replaced.end();
    snapshot.close();
    await ending;
    await engine.close();
  });

  it.runIf(process.platform === 'linux')(
    '[E16] no reader thread has the replaced file open when the copy has ended',
    async () => {
      const directory = newDirectory();
      const { engine } = await Modelled.in(directory);
      const file = join(directory, 'data.mdb');
      const { dev, ino } = statSync(file);
      const isOpen = () =>
        readdirSync('/proc/self/fd').some((fd) => {
          const found = statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false });
          return found?.dev === dev && found.ino === ino;
        });
      await new Promise<void>((resolve) => engine.fetch(utf8(keyOf(7)), resolve));
      // On a busy machine, a thread of low priority gets to its end only after some commits.
      const { terminate } = Worker.prototype;
      const late = vi.spyOn(Worker.prototype, 'terminate');
      onTestFinished(() => late.mockRestore());
      late.mockImplementationOnce(async function (this: Worker) {
        for (let i = 0; i < 20; i++)
          await engine.commit([{ key: utf8('a'), value: ALL.to }]).durable;
        return terminate.call(this);
      });
      await compact(engine.beginCopy());
      expect([late.mock.calls.length, isOpen()]).toEqual([1, false]);
      await engine.close();
    },
  );

  it('[E16] a copy that is damaged, or lacks a record, replaces nothing', async () => {
    const directory = newDirectory();
    const modelled = await Modelled.in(directory);
    const file = join(directory, 'copy', 'data.mdb');
    let steps = 0;
    const damage = async () => {
      if (++steps !== 2) return;
      const bytes = readFileSync(file);
      bytes[bytes.indexOf(keyOf(1234)) + 30] = 0x21;
      writeFileSync(file, bytes, { flag: 'r+' });
    };
    await expect(compact(modelled.engine.beginCopy(), damage)).rejects.toThrow(
      /fails its checksum/,
    );
    await modelled.change();
    await modelled.engine.close();
    await modelled.expectAfterStart(directory);

    const root = open({ ...ENVIRONMENT, path: directory });
    root.openDB(RECORDS).removeSync(utf8([...modelled.wanted.keys()][0] as string));
    await root.close();
    const engine = await openLmdb(directory);
    await expect(compact(engine.beginCopy())).rejects.toThrow(/not that of the original/);
    await engine.close();
  });

  it('[E16] an engine that is closed deletes its copy, and one that was set aside is an obstacle', async () => {
    const directory = newDirectory();
    const { engine } = await Modelled.in(directory);
    expect(engine.copyObstacle()).toBeUndefined();
    mkdirSync(`${directory}.damaged`);
    expect(engine.copyObstacle()).toMatch(/engine.damaged may hold deleted items/);
    await engine.beginCopy().step(4 << 20);
    await engine.close();
    expect(readdirSync(directory)).not.toContain('copy');
  });

  it('[E16] a copy of many small tables has hardly any reusable page', async () => {
    const engine = await openLmdb(newDirectory());
    // Each of these keys has a digest of its own.
    const keys = Array.from({ length: 10_000 }, (_, i) => utf8(`${1e9 + i} item`));
    await engine.commit(keys.map((key) => ({ key, value: new Uint8Array(100) }))).durable;
    await compact(engine.beginCopy());
    const { usedBytes = 0, reusableBytes } = engine.usage ?? {};
    expect(reusableBytes).toBeLessThan(usedBytes / 10);
    await engine.close();
  });

  it.runIf(process.geteuid?.() === 0)(
    '[E16] the files keep their owner, group and mode',
    async () => {
      const directory = newDirectory();
      const engine = await openLmdb(directory);
      const files = ['data.mdb', 'lock.mdb'].map((name) => join(directory, name));
      for (const file of files) {
        chownSync(file, 1_234, 5_678);
        chmodSync(file, 0o640);
      }
      await compact(engine.beginCopy());
      await engine.close();
      for (const file of files)
        expect(statSync(file)).toMatchObject({ uid: 1_234, gid: 5_678, mode: 0o100640 });
    },
  );

  it('[E16] the file keeps its extended attributes', async ({ skip }) => {
    const directory = newDirectory();
    const engine = await openLmdb(directory);
    onTestFinished(() => engine.close());
    const python = (call: string) =>
      spawnSync('python3', [
        '-c',
        `import os, sys; print(os.${call})`,
        join(directory, 'data.mdb'),
      ]);
    if (python('setxattr(sys.argv[1], "user.backup", b"never")').status !== 0) skip();
    await compact(engine.beginCopy());
    expect(`${python('getxattr(sys.argv[1], "user.backup")').stdout}`).toContain('never');
  });

  it('[E16] an attribute that cannot be set is an error', async ({ skip }) => {
    const directory = newDirectory();
    const [from, to] = [join(directory, 'from'), join(directory, 'to')];
    const script = 'import os, sys; os.setxattr(sys.argv[1], sys.argv[2], b"x" * 3000)';
    const set = (file: string, name: string) =>
      spawnSync('python3', ['-c', script, file, name]).status === 0;
    mkdirSync(directory, { recursive: true });
    for (const file of [from, to]) writeFileSync(file, '');
    // In ext4, the attributes of a file share one block.
    if (!set(from, 'user.a') || !set(to, 'user.b') || set(to, 'user.c')) skip();
    await expect(copyAttributes(from, to)).rejects.toThrow(/would be lost: .*user\.a/);
  });

  it('[E16] a system that cannot copy extended attributes says so', async () => {
    const notice = vi.fn();
    const engine = await openLmdb(newDirectory(), { notice });
    onTestFinished(() => engine.close());
    const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('freebsd');
    await compact(engine.beginCopy()).finally(() => platform.mockRestore());
    expect(notice).toHaveBeenCalledWith(expect.stringContaining('extended attributes'));
  });

  it('[E16] a hard link, which would keep the old file, is an obstacle', async () => {
    const directory = newDirectory();
    const engine = await openLmdb(directory);
    linkSync(join(directory, 'data.mdb'), `${directory}.link`);
    expect(engine.copyObstacle()).toMatch(/data.mdb has another hard link/);
    await engine.close();
  });

  it.runIf(process.getuid?.() === 0)(
    '[E16] a file that is a mount point is an obstacle',
    async () => {
      const directory = join(newDirectory(), 'with space');
      const engine = await openLmdb(directory);
      onTestFinished(() => engine.close());
      const file = join(directory, 'data.mdb');
      expect(engine.copyObstacle()).toBeUndefined();
      execFileSync('mount', ['--bind', file, file]);
      onTestFinished(() => void execFileSync('umount', [file]));
      expect(engine.copyObstacle()).toMatch(/data.mdb is a mount point/);
    },
  );

  it('[E16] a kill after any step leaves all commits', async () => {
    const directory = newDirectory();
    const modelled = await Modelled.in(directory);
    await compact(modelled.engine.beginCopy(), async () => {
      await modelled.change();
      const left = newDirectory();
      cpSync(directory, left, { recursive: true });
      await modelled.expectAfterStart(left);
    });
    await modelled.engine.close();
  });

  if (!includesTier('release')) return;
  // These calls follow each other within one step. The first `fsync` of the writer thread is that of the copy.
  it.runIf(spawnSync('strace', ['true']).status === 0).each([
    ['fsync:error=ENOSPC:when=1', 'refused full'],
    ['/^rename:signal=KILL:when=1', 'SIGKILL'],
    ['/^rename:signal=KILL:when=2', 'SIGKILL'],
    ['/^rename:error=ENOSPC:when=1', 'refused full'],
    ['fsync:error=EIO:when=2', 'the engine has failed'],
  ])('[E16] a replacement with %s leaves all commits', async (fault, end) => {
    const directory = newDirectory();
    const modelled = await Modelled.in(directory);
    await modelled.engine.close();
    const { stdout, signal } = spawnSync(process.execPath, [CHILD, directory, fault], {
      encoding: 'utf8',
    });
    expect(signal ?? stdout.trim()).toBe(end);
    await modelled.expectAfterStart(directory);
  });
});

describe('the compaction of LMDB on a file system of its own', () => {
  it('[E16] a power cut after any step leaves all commits', async ({ skip }) => {
    const fileSystem = makeSmallFileSystem('copy-cut', 32, { hasJournal: true }) ?? skip();
    onTestFinished(() => fileSystem.destroy());
    const modelled = await Modelled.in(join(fileSystem.directory, 'engine'));
    await compact(modelled.engine.beginCopy(), async () => {
      await modelled.change();
      await fileSystem.afterPowerCut((directory) =>
        modelled.expectAfterStart(join(directory, 'engine')),
      );
    });
    await modelled.engine.close();
  });

  it('[E16] [F7] a full disk before any step ends the compaction at most, and the engine goes on', async ({
    skip,
  }) => {
    const fileSystem = makeSmallFileSystem('copy-full', 24) ?? skip();
    onTestFinished(() => fileSystem.destroy());
    const directory = join(fileSystem.directory, 'engine');
    const modelled = await Modelled.in(directory);
    const outcomes: string[] = [];
    for (let fullAt = 0, steps = 1; fullAt < steps; fullAt++) {
      steps = 0;
      const between = async () => {
        if (steps++ !== fullAt) return;
        await modelled.change(400);
        fileSystem.fill();
      };
      await between();
      const outcome = await compact(modelled.engine.beginCopy(), between).then(
        () => 'done',
        ({ code }) => code,
      );
      if (outcome !== 'done') steps++;
      outcomes.push(outcome);
      fileSystem.free();
      await modelled.change();
      modelled.expectIn();
      expect(readdirSync(directory)).not.toContain('copy');
    }
    expect(new Set(outcomes)).toEqual(new Set(['full', 'done']));
    await modelled.engine.close();
    await modelled.expectAfterStart(directory);
  });
});

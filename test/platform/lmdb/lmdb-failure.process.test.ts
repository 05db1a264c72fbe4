import {
  closeSync,
  constants,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
} from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { utf8 } from '../../../src/base/bytes/index.ts';
import { openLmdb } from '../../../src/platform/lmdb/index.ts';
import type { EngineDamage } from '../../../src/storage/engine/index.ts';

/**
 * Replaces the file through which LMDB writes its meta pages by /dev/full. This has the same effect as a copy-on-write file system
 * that has room for everything except these pages.
 */
function refuseMetaPages(directory: string): void {
  for (const name of readdirSync('/proc/self/fd')) {
    const path = join('/proc/self/fd', name);
    if (!existsSync(path) || readlinkSync(path) !== join(directory, 'data.mdb')) continue;
    const info = readFileSync(`/proc/self/fdinfo/${name}`, 'utf8');
    const flags = Number.parseInt(/^flags:\s+(\d+)/m.exec(info)?.[1] ?? '', 8);
    if ((flags & constants.O_DSYNC) === 0) continue;
    closeSync(Number(name));
    // A file gets the lowest free descriptor, and earlier tests may have left gaps below this one.
    const opened: number[] = [];
    while ((opened.at(-1) ?? -1) < Number(name)) opened.push(openSync('/dev/full', 'w'));
    expect(opened.pop()).toBe(Number(name));
    for (const filler of opened) closeSync(filler);
    return;
  }
  throw new Error('LMDB has no file for its meta pages');
}

describe.runIf(process.platform === 'linux')('an environment of LMDB that fails', () => {
  let directory = '';
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'flotilla-lmdb-'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  it('[F6] [F7] a meta page that could not be written ends the engine, and is no damage: all is there after the next start', async () => {
    const engine = await openLmdb(directory);
    const damages: EngineDamage[] = [];
    const failures: Error[] = [];
    engine.onDamage = (damage) => damages.push(damage);
    engine.onFailure = (error) => failures.push(error);
    const [key, value] = [utf8('key'), utf8('value')];
    await engine.commit([{ key, value }]).durable;
    refuseMetaPages(directory);
    const refused = expect.objectContaining({ name: 'DiskError', code: 'failed' });
    const commits = [1, 2].map(() => engine.commit([{ key: utf8('late'), value }]).durable);
    for (const commit of commits) await expect(commit).rejects.toEqual(refused);
    expect(() => engine.get(key)).toThrow(/meta page/);
    expect(() => engine.range({ from: key, to: utf8('z') }).next()).toThrow(/meta page/);
    expect(() => engine.snapshot()).toThrow(/meta page/);
    await expect(engine.commit([{ key, value }]).durable).rejects.toEqual(refused);
    expect([failures.length, damages]).toEqual([1, []]);
    expect(readdirSync(directory)).not.toContain('damaged');
    await engine.close();
    const again = await openLmdb(directory);
    expect(again.get(key)).toEqual(value);
    expect(again.get(utf8('late'))).toBeUndefined();
    await again.commit([{ key: utf8('late'), value }]).durable;
    await again.close();
  });
});

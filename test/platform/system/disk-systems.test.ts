import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { type DiskSystem, fileSystemRoom, nodeDisk } from '../../../src/platform/system/index.ts';

let root: string;
beforeAll(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'flotilla-disk-'));
});
afterAll(() => fs.rmSync(root, { recursive: true }));

const BYTES = new Uint8Array([1, 2, 3]);

/** A system that counts syncs. They end when the functions in `waiting` are called. */
function systemOf(platform: NodeJS.Platform, constants: DiskSystem['constants']) {
  const waiting: (() => void)[] = [];
  const system: DiskSystem = {
    platform,
    constants,
    fdatasync: (fd, callback) => waiting.push(() => fs.fdatasync(fd, callback)),
  };
  return { system, waiting };
}

/** Whether the descriptor belongs to this file. It may have been reused, since other tests open and close files meanwhile. */
function isOpenAs(fd: string, path: string): boolean {
  try {
    return fs.readlinkSync(`/proc/self/fd/${fd}`) === path;
  } catch {
    return false;
  }
}

describe('writes that must last', () => {
  test.each([
    ['there is no O_DSYNC, as on Windows', 'win32', {}],
    ['O_DSYNC ends in the drive’s memory, as on macOS', 'darwin', { O_DSYNC: 0x400000 }],
  ] as const)('[L1] [F1] are synced one by one where %s', async (_, platform, constants) => {
    const { system, waiting } = systemOf(platform, constants);
    const disk = nodeDisk(root, system);
    const file = await disk.open(platform, { create: true, durableWrites: true });
    let isWritten = false;
    const written = file.write(0, BYTES).then(() => {
      isWritten = true;
    });
    await expect.poll(() => waiting.length).toBe(1);
    expect(isWritten).toBe(false);
    waiting[0]?.();
    await written;
    await file.close();
    // Without `durableWrites`, the owner of the file syncs it.
    const other = await disk.open(platform);
    await other.write(0, BYTES);
    await other.close();
    expect(waiting.length).toBe(1);
  });

  test('[L1] [F6] fail when their sync does', async () => {
    const { system } = systemOf('win32', {});
    const fdatasync: DiskSystem['fdatasync'] = (_, callback) =>
      callback(Object.assign(new Error('i/o error'), { code: 'EIO' }));
    const disk = nodeDisk(root, { ...system, fdatasync });
    const file = await disk.open('failing', { create: true, durableWrites: true });
    await expect(file.write(0, BYTES)).rejects.toMatchObject({ code: 'failed' });
    await file.close();
  });

  test.runIf(process.platform === 'linux')('[L1] need no sync of their own on Linux', async () => {
    const { system, waiting } = systemOf('linux', fs.constants);
    const file = await nodeDisk(root, system).open('linux', { create: true, durableWrites: true });
    await file.write(0, BYTES);
    const name = fs.readdirSync('/proc/self/fd').find((fd) => isOpenAs(fd, join(root, 'linux')));
    const flags = /^flags:\s+(\d+)/m.exec(fs.readFileSync(`/proc/self/fdinfo/${name}`, 'utf8'));
    expect(Number.parseInt(flags?.[1] ?? '', 8) & fs.constants.O_DSYNC).toBe(fs.constants.O_DSYNC);
    await file.close();
    expect(waiting).toEqual([]);
  });
});

test('[F8] names last without a sync of the directory on Windows, which opens none', async () => {
  const { system } = systemOf('win32', {});
  await nodeDisk(root, system).syncDirectory('nothing');
  const here = systemOf('linux', fs.constants);
  await expect(nodeDisk(root, here.system).syncDirectory('nothing')).rejects.toThrow('ENOENT');
});

test('[F8] a file that cannot be looked at is not taken for one that is missing', async () => {
  const disk = nodeDisk(root);
  fs.symlinkSync('circle', join(root, 'circle'));
  await expect(disk.exists('circle')).rejects.toMatchObject({ name: 'DiskError', code: 'failed' });
  expect(await disk.exists('missing')).toBe(false);
});

test('an uncached file takes whole blocks and parts of them', async () => {
  const file = await nodeDisk(root).open('uncached', { create: true, uncached: true });
  const expected = new Uint8Array(3 * 4_096 + 3).map((_, i) => i % 251);
  await file.write(0, expected.subarray(0, 4_096));
  await file.write(4_096, expected.subarray(4_096, 3 * 4_096));
  await file.write(3 * 4_096, expected.subarray(3 * 4_096));
  await file.close();
  expect(new Uint8Array(fs.readFileSync(join(root, 'uncached')))).toEqual(expected);
});

test('reserved blocks count neither as used nor as free', async () => {
  const stats = { bsize: 40, frsize: 10, blocks: 100, bfree: 80, bavail: 20, files: 0, ffree: 0 };
  const statfs = vi.spyOn(fs.promises, 'statfs').mockResolvedValue(stats as fs.StatsFs);
  onTestFinished(() => statfs.mockRestore());
  expect(await fileSystemRoom(root)).toEqual({ freeBytes: 200, sizeBytes: 400 });
});

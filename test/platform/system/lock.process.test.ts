import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { DirectoryLockedError, lockDirectory } from '../../../src/platform/system/index.ts';

const CHILD = new URL('./lock-child.ts', import.meta.url).pathname;
const CHILD_MS = 2_000;

/** Whether this process may create network namespaces, which needs root. */
const mayUnshare = spawnSync('unshare', ['-n', 'true']).status === 0;

describe('the lock of a directory', () => {
  let root = '';
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'flotilla-lock-'));
  });
  afterEach(() => rmSync(root, { recursive: true }));

  /** Returns how often the process had the lock, or the error. */
  async function contend(directory: string): Promise<string> {
    const own = [process.execPath, CHILD, directory, String(CHILD_MS)];
    const [command = '', ...args] = mayUnshare ? ['unshare', '-n', ...own] : own;
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    return (await text(child.stdout)).trim();
  }

  test('[C8] [F17] never is with two of many processes that take it from each other and from dead ones', async () => {
    // A third of the processes are killed while they run, and others follow.
    const inTurns = async () => [await contend(root), await contend(root), await contend(root)];
    const held = (await Promise.all([inTurns(), inTurns(), inTurns()])).flat();
    for (const count of held) expect(Number(count)).toBeGreaterThan(0);
    // Processes that have ended leave at most the last socket and its link.
    const folder = process.platform === 'linux' ? 'lock' : 'locks';
    expect(readdirSync(join(root, folder)).length).toBeLessThanOrEqual(2);
  });

  test.runIf(mayUnshare)(
    '[C8] holds between network namespaces, as containers have them, and ends with its process',
    async () => {
      const hold = `
      import { lockDirectory } from '${new URL('../../../dist/platform/system/index.js', import.meta.url)}';
      await lockDirectory(process.argv[1]);
      process.stdout.write('held');
      setInterval(() => {}, 1000);`;
      const args = ['-n', process.execPath, '--input-type=module', '-e', hold, root];
      const child = spawn('unshare', args, { stdio: ['ignore', 'pipe', 'inherit'] });
      await new Promise((resolve) => child.stdout.once('data', resolve));
      await expect(lockDirectory(root)).rejects.toThrow(DirectoryLockedError);
      const ended = new Promise((resolve) => child.once('exit', resolve));
      child.kill('SIGKILL');
      await ended;
      await (await lockDirectory(root)).release();
    },
  );

  test.runIf(process.platform === 'linux')(
    '[C8] keeps out builds that know the lock of the network namespace only',
    async () => {
      const { dev, ino } = statSync(root);
      const earlier = net.createServer();
      await new Promise<void>((resolve) => {
        earlier.listen(`\0flotilla-${dev}-${ino}`, resolve);
      });
      await expect(lockDirectory(root)).rejects.toThrow(DirectoryLockedError);
      await new Promise((resolve) => earlier.close(resolve));
      const lock = await lockDirectory(root);
      const refused = await new Promise((resolve) => {
        net.createServer().once('error', resolve).listen(`\0flotilla-${dev}-${ino}`);
      });
      expect(refused).toMatchObject({ code: 'EADDRINUSE' });
      await lock.release();
    },
  );

  test('[C8] says so where the file system takes no sockets, and still keeps out processes of the same container', async () => {
    const mount = join(root, 'mount');
    mkdirSync(mount);
    // This file system has directories and symbolic links, but no sockets.
    if (spawnSync('mount', ['-t', 'bpf', 'none', mount]).status !== 0) return;
    try {
      const notices: string[] = [];
      const lock = await lockDirectory(mount, (notice) => notices.push(notice));
      expect(notices).toEqual([expect.stringContaining('takes no sockets')]);
      await expect(lockDirectory(mount)).rejects.toThrow(DirectoryLockedError);
      await lock.release();
    } finally {
      spawnSync('umount', [mount]);
    }
  });

  test('[C8] works with a long path on macOS, which has no /proc', () => {
    const long = join(root, 'd'.repeat(200));
    mkdirSync(long);
    const program = `
      Object.defineProperty(process, 'platform', { value: 'darwin' });
      const { lockDirectory } = await import('${new URL('../../../dist/platform/system/lock.js', import.meta.url)}');
      const lock = await lockDirectory(process.argv[1]);
      console.log(await lockDirectory(process.argv[1]).catch(({ name }) => name));
      await lock.release();
      await (await lockDirectory(process.argv[1])).release();`;
    const { stdout, stderr } = spawnSync(process.execPath, [
      '--input-type=module',
      '-e',
      program,
      long,
    ]);
    expect(`${stdout}${stderr}`).toBe('DirectoryLockedError\n');
    expect(readdirSync(join(long, 'locks'))).toEqual(['2']);
  });

  const isLinux = process.platform === 'linux';
  test.runIf(isLinux)(
    '[C8] is had in a directory with a name that is too long for a socket',
    async () => {
      const long = join(root, 'd'.repeat(200));
      mkdirSync(long);
      const lock = await lockDirectory(long);
      await expect(lockDirectory(long)).rejects.toThrow(DirectoryLockedError);
      await lock.release();
      await (await lockDirectory(long)).release();
    },
  );
});

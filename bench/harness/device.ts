/** Measures the disk under the nodes, and empties the page cache of their files. It needs Linux and GNU dd, but no privileges. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

const SECTOR_BYTES = 512;
export const PAGE_BYTES = 8192;

/** The device of a directory, as `major:minor`. */
export function deviceOf(directory: string): string {
  const { dev } = statSync(directory, { bigint: true });
  return `${(dev >> 8n) & 0xfffn}:${(dev & 0xffn) | ((dev >> 12n) & 0xffffff00n)}`;
}

/**
 * The bytes that the device of a directory has written since the machine started; NaN if it is not a block device. The count of a
 * process would be far too high, since it includes pages that are changed again before they are written.
 */
export function writtenBytes(directory: string): number {
  try {
    const fields = readFileSync(`/sys/dev/block/${deviceOf(directory)}/stat`, 'utf8')
      .trim()
      .split(/\s+/);
    return Number(fields[6]) * SECTOR_BYTES;
  } catch {
    return Number.NaN;
  }
}

/** The disk space of a directory. Its files and folders may be deleted meanwhile. */
export function usedBytes(path: string): number {
  try {
    const stats = statSync(path);
    const inner = stats.isDirectory() ? readdirSync(path) : [];
    return inner.reduce(
      (sum, name) => sum + usedBytes(join(path, name)),
      SECTOR_BYTES * stats.blocks,
    );
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
}

/** Removes the files of a directory from the page cache. Pages that a running process has mapped would stay. */
export function evict(directory: string): void {
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    const path = join(directory, name);
    if (!statSync(path, { throwIfNoEntry: false })?.isFile()) continue;
    const operands = ['oflag=nocache', 'conv=notrunc,fdatasync', 'count=0', 'status=none'];
    execFileSync('dd', [`of=${path}`, ...operands]);
  }
}

/** Measures how many random pages of a file the device reads in a second, with a given number of reads in flight. */
export async function randomReadRate(path: string, depth: number, ms: number): Promise<number> {
  const built = new URL('../../dist/platform/lmdb/direct-file.js', import.meta.url);
  const source = `import(${JSON.stringify(built)}).then(({ DirectFile }) => {
    const { parentPort, workerData: { path, pages, ms } } = require('node:worker_threads');
    const file = new DirectFile(path);
    parentPort.once('message', () => {
      let reads = 0;
      for (const until = performance.now() + ms; performance.now() < until; reads++) {
        file.read(0, Math.floor(Math.random() * pages) * ${PAGE_BYTES}, ${PAGE_BYTES});
      }
      parentPort.postMessage(reads);
    });
    parentPort.postMessage('ready');
  })`;
  const workerData = { path, pages: Math.floor(statSync(path).size / PAGE_BYTES), ms };
  const options = { eval: true, workerData, execArgv: [] };
  const threads = Array.from({ length: depth }, () => new Worker(source, options));
  await Promise.all(threads.map((thread) => once(thread, 'message')));
  for (const thread of threads) thread.postMessage('begin');
  const counts = await Promise.all(threads.map((thread) => once(thread, 'message')));
  return (1000 * counts.reduce((sum, [reads]) => sum + reads, 0)) / ms;
}

import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** `fill` writes only the last bytes of the free space. Allocating the others takes no time. */
const WRITTEN_BYTES = 8 * 1024 * 1024;

export interface SmallFileSystem {
  readonly directory: string;
  /** The file that is used as its device. */
  readonly image: string;
  /** Uses all remaining room except `spared` bytes. */
  fill(spared?: number): void;
  /** Releases that room. */
  free(): void;
  /** Calls `use` with a directory that has only what has reached the device. It needs a journal. */
  afterPowerCut(use: (directory: string) => Promise<void>): Promise<void>;
  destroy(): void;
}

function run(command: string, ...args: string[]): boolean {
  return spawnSync(command, args, { stdio: 'ignore' }).status === 0;
}

/** Creates an ext4 file system in a file of this size. Returns undefined if it cannot be mounted. */
export function makeSmallFileSystem(
  name: string,
  megabytes: number,
  { hasJournal = false } = {},
): SmallFileSystem | undefined {
  const base = join(tmpdir(), `flotilla-${name}-${process.pid}`);
  const directory = join(base, 'mount');
  const image = join(base, 'image');
  const filler = join(directory, 'filler');
  mkdirSync(directory, { recursive: true });
  const made =
    run('truncate', '-s', `${megabytes}M`, image) &&
    run(
      'mkfs.ext4',
      '-q',
      '-F',
      '-m',
      '0',
      '-O',
      hasJournal ? 'has_journal' : '^has_journal',
      image,
    ) &&
    run('mount', '-o', 'loop', image, directory);
  if (!made) {
    rmSync(base, { recursive: true });
    return undefined;
  }
  return {
    directory,
    image,
    fill: (spared = 0) => {
      writeFileSync(filler, '');
      const { bavail, bsize } = statfsSync(directory);
      const allocated = bavail * bsize - (spared || WRITTEN_BYTES);
      if (allocated > 0) run('fallocate', '--length', `${allocated}`, filler);
      // This ends when nothing more fits. If room is to be spared, a node must not find the disk full even for a moment.
      if (spared === 0)
        run('dd', 'if=/dev/zero', `of=${filler}`, 'bs=64k', 'oflag=append', 'conv=notrunc');
      run('sync', '-f', directory);
    },
    free: () => {
      writeFileSync(filler, '');
      run('sync', '-f', directory);
    },
    afterPowerCut: async (use) => {
      const [left, mount] = [join(base, 'left'), join(base, 'left-mount')];
      mkdirSync(mount, { recursive: true });
      if (!(run('cp', '--sparse=always', image, left) && run('mount', '-o', 'loop', left, mount)))
        throw new Error('the copy of the device cannot be mounted');
      try {
        await use(mount);
      } finally {
        run('umount', mount);
        rmSync(left);
      }
    },
    destroy: () => {
      run('umount', directory);
      rmSync(base, { recursive: true });
    },
  };
}

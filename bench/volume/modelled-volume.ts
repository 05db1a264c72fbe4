import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { atEnd, launch, mayEnd } from '../harness/processes.ts';

const SECTOR_BYTES = 512;
/** Like those of clouds, the volume has no volatile cache, counts a request for each 256 KiB, and gets requests in their order. */
const QUEUE = { write_cache: 'write through', max_sectors_kb: '256', scheduler: 'none' };

export interface Served {
  readonly reads: number;
  readonly writes: number;
  readonly writtenBytes: number;
}

/** Makes the sparse image of an empty ext4. */
export function makeImage(path: string, bytes: number): void {
  writeFileSync(path, '');
  const eager = 'lazy_itable_init=0,lazy_journal_init=0';
  execFileSync('mkfs.ext4', ['-q', '-b', '4096', '-E', eager, path, `${Math.ceil(bytes / 4096)}`]);
}

/**
 * A volume that serves a limited number of requests a second: ext4 on a loop device, whose file is served by `server.ts`. It needs root. A
 * control group would not do, since it limits reads and writes separately and in slices of time, and the kernel's own writes escape it.
 */
export class ModelledVolume {
  /** The root of the file system. */
  readonly directory: string;
  readonly #file: string;
  readonly #limitFile: string;
  #device = '';

  /** Its files are made in `parent`. */
  constructor(parent: string) {
    this.directory = join(parent, 'volume');
    this.#file = join(parent, 'volume.device');
    this.#limitFile = join(parent, 'volume.limit');
  }

  /** Mounts an image without a limit. It stays mounted until the run ends, and writes that are not synced by then are lost. */
  async mount(image: string): Promise<this> {
    mkdirSync(this.directory);
    writeFileSync(this.#file, '');
    this.limit(0);
    const args = [join(import.meta.dirname, 'server.ts'), image, this.#file, this.#limitFile];
    const server = launch('the volume', process.execPath, args);
    atEnd(() => {
      mayEnd(server);
      spawnSync('umount', ['--lazy', this.directory]);
      if (this.#device) spawnSync('losetup', ['--detach', this.#device]);
      spawnSync('umount', ['--lazy', '--no-canonicalize', this.#file]);
    });
    if (server.stdout) await once(server.stdout, 'data');
    const found = execFileSync('losetup', ['--find', '--show', this.#file], { encoding: 'utf8' });
    this.#device = found.trim();
    for (const [name, value] of Object.entries(QUEUE)) {
      const path = this.#inSysfs(`queue/${name}`);
      // A loop device keeps its settings for its next user.
      const before = readFileSync(path, 'utf8');
      writeFileSync(path, value);
      atEnd(() => writeFileSync(path, /\[(.*)\]/.exec(before)?.[1] ?? before));
    }
    execFileSync('mount', [this.#device, this.directory]);
    return this;
  }

  /** Sets the requests a second. 0 lifts the limit. */
  limit(perSecond: number): void {
    writeFileSync(`${this.#limitFile}.new`, `${perSecond}`);
    renameSync(`${this.#limitFile}.new`, this.#limitFile);
  }

  /** The kernel's counts for the device. */
  get served(): Served {
    const fields = readFileSync(this.#inSysfs('stat'), 'utf8').trim().split(/\s+/).map(Number);
    const [reads = 0, , , , writes = 0, , sectors = 0] = fields;
    return { reads, writes, writtenBytes: SECTOR_BYTES * sectors };
  }

  #inSysfs(name: string): string {
    return join('/sys/block', basename(this.#device), name);
  }
}

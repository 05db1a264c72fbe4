import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import {
  makeSmallFileSystem,
  type SmallFileSystem,
} from '../../../test/platform/lmdb/small-file-system.ts';
import { atEnd } from '../../harness/processes.ts';
import type { ClusterNode } from '../../systems/cluster.ts';

const UNMOUNT_TRIES = 50;
const UNMOUNT_PAUSE_MS = 100;

/** Small file systems for the data directories of nodes. They are removed at the end of the run at the latest. */
export class Volumes {
  readonly #mounted: SmallFileSystem[] = [];

  constructor() {
    atEnd(() => this.destroy());
  }

  /** Must be called before the first start of the node. */
  mount(node: ClusterNode, megabytes: number): void {
    const volume = makeSmallFileSystem(`neighbours-${node.name}`, megabytes);
    if (!volume)
      throw new Error('no volume could be mounted: that needs root, mkfs.ext4 and a loop device');
    this.#mounted.push(volume);
    const data = join(volume.directory, 'data');
    mkdirSync(data, { mode: 0o700 });
    symlinkSync(data, node.directory);
  }

  destroy(): void {
    for (const volume of this.#mounted.splice(0)) destroy(volume);
  }
}

/** After an interrupt the nodes were killed only just now, and a volume is busy until its node has gone. An exit handler cannot await that. */
function destroy(volume: SmallFileSystem): void {
  for (let tries = 1; ; tries++) {
    try {
      volume.destroy();
      return;
    } catch (error) {
      if (tries === UNMOUNT_TRIES) {
        console.error(`${volume.directory} is left behind: ${error}`);
        return;
      }
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, UNMOUNT_PAUSE_MS);
    }
  }
}

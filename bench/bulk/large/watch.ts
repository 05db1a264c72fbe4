import { statfsSync } from 'node:fs';
import { usedBytes } from '../../harness/device.ts';
import { anonymousMib } from '../../harness/proc.ts';
import { giveUp } from '../../harness/processes.ts';
import { figure } from '../../harness/tables.ts';
import type { Scene } from './scene.ts';

const MEMORY_EVERY_MS = 500;
const DISK_EVERY_MS = 5_000;
const PROGRESS_EVERY_MS = 30_000;
/** The disk space that a run may need: for its logs, and for each order. */
const NEEDED_BYTES = { fixed: 2e9, perItem: 5_000 };

export const gigabytes = (bytes: number) => `${figure(bytes / 1e9)} GB`;

/** Samples memory and disk space, prints progress, and ends the run if it takes more of the disk than it may. */
export class Watch {
  readonly #scene: Scene;
  readonly #diskBytesMax: number;
  #phase = { title: 'start', began: performance.now(), detail: (): string => '' };
  #peaks = { memory: 0, disk: 0 };

  constructor(scene: Scene, diskBytesMax: number) {
    this.#scene = scene;
    this.#diskBytesMax = diskBytesMax;
    const { bavail, bsize } = statfsSync(scene.directory);
    const all = Math.min(
      diskBytesMax,
      NEEDED_BYTES.fixed + NEEDED_BYTES.perItem * scene.state.items,
    );
    const [free, needed] = [bavail * bsize, all - usedBytes(scene.directory)];
    if (free < needed)
      giveUp(`the run may need ${gigabytes(needed)} more, but only ${gigabytes(free)} are free`);
    setInterval(() => this.#sampleMemory(), MEMORY_EVERY_MS).unref();
    setInterval(() => this.#sampleDisk(), DISK_EVERY_MS).unref();
    setInterval(() => void this.#printProgress(), PROGRESS_EVERY_MS).unref();
  }

  /** Names what happens from now on. */
  begin(title: string, detail = (): string => ''): void {
    this.#phase = { title, began: performance.now(), detail };
    this.#scene.say(title);
  }

  /** The bytes on the disk now, and the peaks since the last call. The memory is that of one node, in MiB. */
  takePeaks(): { readonly memory: number; readonly disk: number; readonly diskNow: number } {
    this.#sampleMemory();
    const diskNow = this.#sampleDisk();
    const peaks = { ...this.#peaks, diskNow };
    this.#peaks = { memory: 0, disk: 0 };
    return peaks;
  }

  #sampleMemory(): number[] {
    const all = this.#scene.cluster.pids.map(anonymousMib);
    this.#peaks.memory = Math.max(this.#peaks.memory, ...all);
    return all;
  }

  #sampleDisk(): number {
    const { directory, state } = this.#scene;
    const bytes = usedBytes(directory);
    this.#peaks.disk = Math.max(this.#peaks.disk, bytes);
    state.peakDiskBytes = Math.max(state.peakDiskBytes, bytes);
    this.#scene.save();
    if (bytes > this.#diskBytesMax)
      giveUp(`the run takes ${gigabytes(bytes)}. It can be resumed with more --gigabytes.`);
    return bytes;
  }

  async #printProgress(): Promise<void> {
    const { title, began, detail } = this.#phase;
    const totals = (await this.#scene.cluster.status('limit=0').catch(() => undefined))?.totals;
    const memory = this.#sampleMemory().map((mib) => Math.round(mib));
    const parts = [
      `${title} for ${Math.round((performance.now() - began) / 1000)} s`,
      detail(),
      totals && `${totals.items} items and entries in ${totals.shards} shards`,
      memory.length > 0 && `nodes ${memory.join(', ')} MiB`,
      `disk ${gigabytes(this.#sampleDisk())}`,
    ];
    this.#scene.say(`  ${parts.filter(Boolean).join('; ')}`);
  }
}

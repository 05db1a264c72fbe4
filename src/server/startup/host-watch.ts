import type { HostVitals } from '../../base/monitor/index.ts';
import { fileSystemRoom, openFiles, openFilesMax } from '../../platform/system/index.ts';
import { clearTimeout, setTimeout } from '../../platform/timers/index.ts';

const POLL_MS = 5_000;

/** Polls the file system and the open files in the background, so that no report waits for a disk that hangs. */
export class HostWatch {
  vitals: HostVitals = {};
  readonly #directory: string | undefined;
  readonly #filesMax = openFilesMax();
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  /** A node in memory has no directory. */
  constructor(directory: string | undefined) {
    this.#directory = directory;
  }

  /** Resolves after the first poll. */
  async start(): Promise<void> {
    const max = this.#filesMax;
    const disk = this.#directory === undefined ? undefined : await fileSystemRoom(this.#directory);
    const open = Number.isFinite(max) ? await openFiles(max) : undefined;
    this.vitals = { disk, files: open === undefined ? undefined : { open, max } };
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.start(), POLL_MS).unref();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }
}

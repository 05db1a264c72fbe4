import type { Clock, Timer } from '../../base/ports/index.ts';
import type { AuditFiles } from './files.ts';

const BATCH_MS = 100;
const RETRY_MS = 1_000;
const CLOSE_MS = 3_000;
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

export interface AuditLogOptions {
  readonly files: Pick<AuditFiles, 'append'>;
  readonly clock: Pick<Clock, 'after' | 'wall'>;
  readonly warn: (message: string, error: unknown) => void;
  readonly waitingBytesMax?: number;
}

/** Buffers records in memory until they are written. At most one write is in flight. */
export class AuditLog {
  /** Numbers of records since the start. */
  written = 0;
  lost = 0;
  waitingBytes = 0;
  readonly #options: AuditLogOptions;
  readonly #bytesMax: number;
  readonly #waiting: string[] = [];
  /** Lost records that the log does not mention yet. */
  #gap = 0;
  #hasFailed = false;
  #isClosed = false;
  #timer: Timer | undefined;
  #writing: Promise<void> | undefined;
  #time = { ms: Number.NaN, text: '' };

  constructor(options: AuditLogOptions) {
    this.#options = options;
    this.#bytesMax = options.waitingBytesMax ?? WAITING_BYTES_MAX;
  }

  /** The last write has failed, or the disk does not keep up. */
  get isBehind(): boolean {
    return this.#hasFailed || this.waitingBytes > this.#bytesMax / 4;
  }

  /** Adds the time to the members. Minor records get half of the memory, so that a flood of them leaves room for the others. */
  record(
    members: { readonly event: string; readonly [name: string]: unknown },
    isMinor = false,
  ): void {
    if (this.#isClosed) return;
    if (this.waitingBytes < this.#bytesMax / (isMinor ? 2 : 1)) {
      this.#add(members);
      this.#writeAfter(BATCH_MS);
      return;
    }
    if (this.lost++ === 0)
      this.#options.warn('the audit log loses records: its disk does not take them', undefined);
    this.#gap++;
  }

  /** Writes what is waiting, but does not wait long for a stalled disk. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#noteGap();
    this.#add({ event: 'stop' });
    await new Promise<void>((resolve) => {
      const limit = this.#options.clock.after(CLOSE_MS, resolve);
      void Promise.resolve(this.#writing).then(async () => {
        await this.#write();
        limit.cancel();
        resolve();
      });
    });
    const { length } = this.#waiting;
    if (length > 0) this.#options.warn(`the audit log lacks its last ${length} records`, undefined);
  }

  #add(members: object): void {
    const ms = Math.floor(this.#options.clock.wall());
    if (ms !== this.#time.ms) this.#time = { ms, text: new Date(ms).toISOString() };
    const record = `{"time":"${this.#time.text}",${JSON.stringify(members).slice(1)}`;
    this.#waiting.push(record);
    this.waitingBytes += record.length;
  }

  #noteGap(): void {
    if (this.#gap > 0) this.#add({ event: 'lost', records: this.#gap });
    this.#gap = 0;
  }

  #writeAfter(delayMs: number): void {
    if (this.#timer || this.#isClosed) return;
    this.#timer = this.#options.clock.after(delayMs, () => {
      this.#writing = this.#write().then(() => {
        this.#timer = undefined;
        if (this.#waiting.length > 0) this.#writeAfter(this.#hasFailed ? RETRY_MS : BATCH_MS);
      });
    });
  }

  /** Records that come meanwhile are left for the next time, so that a busy node does not sync without pause. */
  async #write(): Promise<void> {
    try {
      for (let left = this.#waiting.length; left > 0; ) {
        const count = await this.#options.files.append(this.#waiting);
        for (const record of this.#waiting.splice(0, count)) this.waitingBytes -= record.length;
        this.written += count;
        left -= count;
        this.#noteGap();
      }
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.#options.warn('the audit log cannot be written', error);
      this.#hasFailed = true;
    }
  }
}

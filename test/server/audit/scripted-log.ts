import { setImmediate } from 'node:timers/promises';
import { AuditLog } from '../../../src/server/audit/index.ts';

/** An audit log whose disk and timers the test controls. */
export class ScriptedLog {
  readonly log: AuditLog;
  readonly records: Record<string, unknown>[] = [];
  readonly warnings: string[] = [];
  disk: 'sound' | 'full' | 'stalled' = 'sound';
  readonly #timers = new Set<() => void>();
  readonly #stalled: (() => void)[] = [];

  constructor(waitingBytesMax = 1_000_000) {
    const append = async (records: readonly string[]) => {
      if (this.disk === 'full') throw new Error('no space left on device');
      if (this.disk === 'stalled') await new Promise<void>((resume) => this.#stalled.push(resume));
      this.records.push(...records.map((record) => JSON.parse(record)));
      return records.length;
    };
    const after = (_: number, callback: () => void) => {
      this.#timers.add(callback);
      return { cancel: () => this.#timers.delete(callback) };
    };
    this.log = new AuditLog({
      files: { append },
      clock: { after, wall: () => 0 },
      warn: (message) => this.warnings.push(message),
      waitingBytesMax,
    });
  }

  /** Lets all timers run that are set. */
  async tick(): Promise<void> {
    for (const callback of [...this.#timers]) if (this.#timers.delete(callback)) callback();
    await setImmediate();
  }

  async mend(): Promise<void> {
    this.disk = 'sound';
    for (const resume of this.#stalled.splice(0)) resume();
    do await this.tick();
    while (this.#timers.size > 0);
  }
}

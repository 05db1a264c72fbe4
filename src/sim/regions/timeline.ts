import { wait } from '../../base/ports/index.ts';
import { increment } from '../counts.ts';
import type { VirtualTime } from '../virtual-time.ts';

/** Lets the steps of a scenario wait in virtual time, and records them for the report. */
export class RunTimeline {
  readonly events: string[] = [];
  /** How often each event was passed to {@link count}. */
  readonly counts = new Map<string, number>();
  readonly #time: VirtualTime;

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.pause(200);
  }

  pause(ms: number): Promise<void> {
    return wait(this.#time, ms);
  }

  note(text: string): void {
    this.events.push(`${Math.round(this.#time.now)} ms: ${text}`);
  }

  count(what: string): void {
    increment(this.counts, what);
    this.note(what);
  }
}

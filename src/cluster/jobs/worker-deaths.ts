import { WorkerLostError } from '../../base/workers/index.ts';

/** With the backoff of a job, these take about a minute. A worker that is killed by chance does not die so often at one place. */
const DEATHS_MAX = 6;

/** Notices work that kills its worker each time, for example by the memory that some items take. Such work would never end. */
export class WorkerDeaths {
  readonly #counts = new Map<string | number, { at: string; count: number; last: Error }>();

  /**
   * Must be called with each error of a piece of work. `at` names its last checkpoint. Returns the reason if the work should be
   * given up.
   */
  reasonToEnd(work: string | number, at: string, error: unknown): string | undefined {
    if (!(error instanceof WorkerLostError) || error.hasStarved) return undefined;
    const known = this.#counts.get(work);
    // All sessions of one worker end with the same error.
    const count = known?.at === at ? known.count + Number(known.last !== error) : 1;
    this.#counts.set(work, { at, count, last: error });
    if (count < DEATHS_MAX) return undefined;
    return `The work has failed ${count} times at the same place, since ${error.message}`;
  }

  keepOnly(isWanted: (work: string | number) => boolean): void {
    for (const work of this.#counts.keys()) if (!isWanted(work)) this.#counts.delete(work);
  }
}

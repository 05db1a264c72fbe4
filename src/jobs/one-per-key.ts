import { type Clock, wait } from '../ports/index.ts';
import type { JobContext } from './job-context.ts';

/** The backoff after work that has failed. Jobs look for their work much more often while the map changes. */
const BACKOFF_MS = 2_000;

/** The work that a job has in flight: one piece at a time for each key. */
export class OnePerKey<Key> {
  readonly #clock: Clock;
  readonly #failed: JobContext['failed'];
  readonly #keys = new Set<Key>();

  constructor({ clock, failed }: Pick<JobContext, 'clock' | 'failed'>) {
    this.#clock = clock;
    this.#failed = failed;
  }

  /** Starts the work, unless some is in flight for the key, or has just failed. */
  begin(key: Key, work: () => Promise<unknown>): void {
    if (this.#keys.has(key)) return;
    this.#keys.add(key);
    void work()
      .catch((error: unknown) => {
        this.#failed(error);
        return wait(this.#clock, BACKOFF_MS);
      })
      .finally(() => this.#keys.delete(key));
  }
}

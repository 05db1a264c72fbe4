import { join } from 'node:path';
import { within } from '../client/index.ts';
import { errorAt } from '../tables/index.ts';
import { hasStarted } from '../triggers/index.ts';
import { withCheckpointNames } from './checkpoint-names.ts';
import { type DeclaredFunction, declareFunctions } from './declare.ts';
import { Discards } from './discards.ts';
import { Progress } from './progress.ts';
import { RunningFunction } from './running-function.ts';
import type { Host } from './session.ts';

const CATCH_UP_MS_MAX = 10_000;

type Surroundings = Pick<Host, 'notice' | 'inform' | 'remote'>;
type Say = (message: string) => void;

/** Runs the functions of a template. However this process exits, it takes their processes with it. */
export class Stack {
  readonly discards = new Discards();
  readonly #declared: readonly DeclaredFunction[];
  readonly #host: Surroundings;
  #running: readonly RunningFunction[] = [];
  #progress: Progress | undefined;
  #stopped: Promise<unknown> | undefined;

  /** Reads the functions of a template, and says what is ignored. `notice` gets failures, and `inform` gets the news of what works. */
  static async of(
    declaration: Parameters<typeof declareFunctions>[0],
    notice: Say,
    inform = notice,
  ): Promise<Stack> {
    const { functions, ignored } = await declareFunctions(declaration);
    if (ignored.length > 0)
      notice(['these parts of the template are ignored:', ...ignored].join('\n    '));
    if (functions.length === 0) notice('no function of the template gets the changes of a table');
    return new Stack(functions, { notice, inform, remote: declaration.remote });
  }

  private constructor(declared: readonly DeclaredFunction[], host: Surroundings) {
    this.#declared = declared;
    this.#host = host;
  }

  /** Resolves when each trigger runs, or waits for its handler to be corrected. `directory` keeps the checkpoints. */
  async start(endpoint: string, directory?: string): Promise<void> {
    const progress = await Progress.open(directory && join(directory, 'triggers.json'));
    const { remote } = this.#host;
    const isSaved = async (table: string, id: string) =>
      remote
        ? hasStarted(
            remote.api,
            String(remote.options.checkpointTable),
            `${table}/${remote.name}.${id}`,
          )
        : progress.has(`${table}/${id}`);
    const named = await Promise.all(this.#declared.map((one) => withCheckpointNames(one, isSaved)));
    if (this.#stopped) return;
    this.#progress = progress;
    const host = { ...this.#host, endpoint, progress, discards: this.discards };
    process.on('exit', this.#abandon);
    // A cluster in memory is new, and clients may have written to it already.
    const isNew = directory === undefined && !remote;
    const declared = isNew ? named.map(fromOldest) : named;
    this.#running = declared.map((one) => new RunningFunction(one, host));
    await Promise.all(
      this.#running.map((one, i) =>
        one.start().catch((error: unknown) => {
          if (!this.#stopped) throw errorAt(String(declared[i]?.label), error);
        }),
      ),
    );
  }

  /** Why a handler cannot be loaded, if there is such a one. */
  get obstacle(): string | undefined {
    return this.#running.find(({ obstacle }) => obstacle)?.obstacle;
  }

  /** Waits until the triggers have delivered the changes so far. Resolves with the reason if they have not, within a few seconds. */
  caughtUp(): Promise<string | undefined> {
    const all = Promise.all(this.#running.map((one) => one.caughtUp()));
    return within(CATCH_UP_MS_MAX, all).then(
      (reasons) => this.obstacle ?? reasons.find((reason) => reason !== undefined),
      () => `a trigger is still behind after ${CATCH_UP_MS_MAX / 1000} seconds`,
    );
  }

  /** Runs `resetTables` while no call is in flight, so that no handler writes an old test's data into the new tables. */
  async reset(resetTables: () => Promise<void>): Promise<void> {
    const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
    try {
      await Promise.all(this.#running.map((one) => one.suspend(resumed)));
      this.discards.take();
      await resetTables();
      await this.#progress?.clear();
    } finally {
      resume();
    }
    await this.caughtUp();
  }

  /** Lets the calls in flight end, for a few seconds. */
  async stop(): Promise<void> {
    this.#stopped ??= Promise.all(this.#running.map((one) => one.stop()));
    await this.#stopped;
    process.off('exit', this.#abandon);
  }

  /** Ends all processes at once. */
  readonly #abandon = (): void => {
    for (const one of this.#running) one.abandon();
  };
}

function fromOldest(declared: DeclaredFunction): DeclaredFunction {
  const mappings = declared.mappings.map((mapping) => ({
    ...mapping,
    options: { ...mapping.options, from: 'oldest' as const },
  }));
  return { ...declared, mappings };
}

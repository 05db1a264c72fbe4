import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { launchWorker } from '../../harness/processes.ts';
import type { Demand, FromLoader, Load, Second, ToLoader } from './load.ts';
import { WRONG_VALUE } from './loader.ts';

const PROGRAM = join(import.meta.dirname, 'worker.ts');

/** A load that is running. */
export interface LoadRun {
  /** The results of each second so far, the oldest first. */
  readonly seconds: readonly Second[];
  /** Resolves at the end of the load, with the number of keys whose writes this process has had acknowledged in all of its loads. */
  readonly ended: Promise<number>;
  /** Sends nothing more. Resolves when every request is answered. */
  stop(): Promise<number>;
  /** From now on, connections count as served when they have a success. */
  mark(): void;
  demand(demand: Demand): void;
}

/** A load generator in a process of its own. It runs one load after the other. */
export class LoadProcess {
  readonly #child: ChildProcess;
  readonly #ready: Promise<void>;
  /** The number of reads in all its loads that did not find the right value. */
  wrongValues = 0;
  #onMessage: (message: FromLoader) => void = () => {};

  constructor(name: string) {
    this.#child = launchWorker(name, PROGRAM);
    this.#ready = new Promise((resolve) => {
      this.#onMessage = ({ kind }) => {
        if (kind === 'ready') resolve();
      };
    });
    this.#child.on('message', (message: FromLoader) => this.#onMessage(message));
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  async run(load: Load, onSecond: (second: Second) => void = () => {}): Promise<LoadRun> {
    await this.#ready;
    const seconds: Second[] = [];
    const ended = new Promise<number>((resolve) => {
      this.#onMessage = (message) => {
        if (message.kind === 'second') {
          seconds.push(message.second);
          this.wrongValues += message.second.failures[WRONG_VALUE] ?? 0;
          onSecond(message.second);
        } else if (message.kind === 'ended') resolve(message.acknowledged);
      };
    });
    this.#say({ kind: 'run', load });
    return {
      seconds,
      ended,
      stop: () => {
        this.#say({ kind: 'stop' });
        return ended;
      },
      demand: (demand) => this.#say({ kind: 'demand', demand }),
      mark: () => this.#say({ kind: 'mark' }),
    };
  }

  #say(message: ToLoader): void {
    this.#child.send(message);
  }
}

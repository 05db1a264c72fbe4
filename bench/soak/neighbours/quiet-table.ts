import { join } from 'node:path';
import { launchWorker, stop } from '../../harness/processes.ts';
import { OK, type Outcome, THROTTLED } from '../../load/client.ts';
import { Tally } from './tally.ts';

const PROGRAM = join(import.meta.dirname, 'quiet-worker.ts');
const DISK_FULL = 'put or update refused by a full disk';

export interface QuietPlan {
  readonly table: string;
  /** A global index on the attribute `a` that projects everything. */
  readonly index: string;
  /** The partition keys to use in the table and in its index. */
  readonly keys: readonly string[];
  readonly indexKeys: readonly string[];
  readonly readPorts: readonly number[];
  readonly writePorts: readonly number[];
}

export type ToQuiet =
  { readonly kind: 'run'; readonly plan: QuietPlan } | { readonly kind: 'stop' };

export type FromQuiet =
  | { readonly kind: 'ready' | 'ended' }
  | { readonly kind: 'outcome'; readonly operation: string; readonly outcome: Outcome }
  | { readonly kind: 'lag'; readonly ms: number };

/** The load on the quiet table: about 50 small requests a second from a process of its own, none of which is repeated. */
export class QuietTable {
  readonly tally = new Tally('quiet', [OK, DISK_FULL]);
  /** The longest time that a put has taken to reach the global index. NaN before the first measurement. */
  indexLagMs = Number.NaN;
  /** While this is set, a put or an update may be refused because a disk is full. Reads and deletes must succeed all the same. */
  mayDisksBeFull = false;
  readonly #child = launchWorker('the clients of the quiet table', PROGRAM);
  readonly #ready = this.#heard('ready');
  readonly #ended = this.#heard('ended');

  async start(plan: QuietPlan): Promise<void> {
    await this.#ready;
    this.#child.on('message', (message: FromQuiet) => {
      if (message.kind === 'outcome') this.#count(message.operation, message.outcome);
      else if (message.kind === 'lag') this.indexLagMs = Math.max(this.indexLagMs || 0, message.ms);
    });
    this.#say({ kind: 'run', plan });
  }

  /** Sends nothing more, and waits for the requests that are in flight. */
  async stop(): Promise<void> {
    this.#say({ kind: 'stop' });
    await this.#ended;
  }

  close(): Promise<void> {
    return stop(this.#child, 'SIGKILL');
  }

  #count(operation: string, outcome: Outcome): void {
    const isExcused =
      this.mayDisksBeFull &&
      (operation === 'PutItem' || operation === 'UpdateItem') &&
      outcome.kind === THROTTLED &&
      /\bdisk\b/i.test(outcome.body);
    this.tally.add(isExcused ? { ...outcome, kind: DISK_FULL } : outcome);
  }

  #heard(kind: FromQuiet['kind']): Promise<void> {
    return new Promise((resolve) => {
      this.#child.on('message', (message: FromQuiet) => {
        if (message.kind === kind) resolve();
      });
    });
  }

  #say(message: ToQuiet): void {
    this.#child.send(message);
  }
}

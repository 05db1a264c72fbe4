import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { errorSummary, pause } from '../client/index.ts';
import { type Build, watchCode } from './builder.ts';
import type { Code } from './code.ts';
import type { DeclaredFunction } from './declare.ts';
import { type Host, Session } from './session.ts';

const RETRY_MS = 1_000;

/** Runs one function. Each change of its code ends a session and begins another one, so that a batch that has failed comes again at once. */
export class RunningFunction {
  /** Why the handler cannot be loaded, while that is so. */
  obstacle: string | undefined;
  readonly #declared: DeclaredFunction;
  readonly #host: Host;
  readonly #stopping = new AbortController();
  #session: Session;
  #scratch: string | undefined;
  #unwatch = () => {};
  #newest: Build | undefined;
  /** Settles when the start and all reloads so far are done. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(declared: DeclaredFunction, host: Host) {
    this.#declared = declared;
    this.#host = {
      ...host,
      notice: (message) => host.notice(`${declared.label}: ${message}`),
      inform: (message) => host.inform(`${declared.label}: ${message}`),
    };
    this.#session = new Session(declared, this.#host);
  }

  /** Resolves when the triggers run, or wait for a handler that can be loaded. Rejects if a table has no stream. */
  start(): Promise<void> {
    const started = this.#start();
    this.#turn = started.catch(() => {});
    return started;
  }

  /** Resolves when the changes so far are delivered, or wait for a handler that can be loaded. Resolves with the reason if the handler keeps failing. */
  async caughtUp(): Promise<string | undefined> {
    let failure: string | undefined;
    for (let turn: Promise<unknown> | undefined; turn !== this.#turn; ) {
      turn = this.#turn;
      await turn;
      failure = await this.#session.caughtUp();
    }
    return failure && `the function ${this.#declared.label} keeps failing: ${failure}`;
  }

  /** Resolves when no call is in flight. The triggers start again when `resumed` resolves. */
  suspend(resumed: Promise<void>): Promise<void> {
    const suspended = this.#turn.then(() => this.#session.suspend());
    const isWanted = () => !this.obstacle && !this.#stopping.signal.aborted;
    this.#turn = suspended.then(() => resumed).then(() => this.#deliver(isWanted));
    return suspended;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#session.end();
    this.abandon();
  }

  /** Leaves nothing behind, without waiting. */
  abandon(): void {
    this.#unwatch();
    this.#session.abandon();
    if (this.#scratch !== undefined) rmSync(this.#scratch, { recursive: true, force: true });
  }

  async #start(): Promise<void> {
    const { target, mappings } = this.#declared;
    if (!this.#host.remote) await this.#session.mark();
    const isLoaded = target instanceof URL || (await this.#load(target, await this.#watch(target)));
    if (!isLoaded) return;
    if (this.#host.remote) this.#unwatch();
    await this.#session.deliver();
    const tables = new Set(mappings.map(({ options }) => options.table));
    const place = target instanceof URL ? `${target.origin}${target.pathname}` : shown(target);
    this.#host.inform(`${place} gets the changes of ${[...tables].join(', ')}`);
  }

  /** Resolves with the first build. */
  #watch(code: Code): Promise<Build> {
    this.#stopping.signal.throwIfAborted();
    const scratch = mkdtempSync(join(tmpdir(), 'flotilla-handler-'));
    this.#scratch = scratch;
    return new Promise((resolve, reject) => {
      watchCode(code, scratch, (build) => {
        // A deployment that is half copied must not be loaded.
        if (this.#newest && this.#host.remote) return;
        if (this.#newest) this.#turn = this.#turn.then(() => this.#reload(code, build));
        else resolve(build);
        this.#newest = build;
      }).then((unwatch) => {
        this.#unwatch = unwatch;
        if (this.#stopping.signal.aborted) this.abandon();
      }, reject);
    });
  }

  async #reload(code: Code, build: Build): Promise<void> {
    const { signal } = this.#stopping;
    const isWanted = () => build === this.#newest && !signal.aborted;
    if (!isWanted()) return;
    await this.#session.end();
    if (!isWanted()) return;
    this.#session = new Session(this.#declared, this.#host);
    if (!(await this.#load(code, build))) return;
    if (await this.#deliver(isWanted)) this.#host.inform(`${shown(code)} is reloaded`);
  }

  /** Retries until the triggers run, since the node may be unreachable. */
  async #deliver(isWanted: () => boolean): Promise<boolean> {
    while (isWanted()) {
      try {
        await this.#session.deliver();
        return true;
      } catch (error) {
        if (isWanted()) this.#host.notice(`${errorSummary(error)}; trying again`);
        await pause(RETRY_MS, this.#stopping.signal);
      }
    }
    return false;
  }

  /** Resolves with whether the handler can be called. */
  async #load(code: Code, { file, errors }: Build): Promise<boolean> {
    const { signal } = this.#stopping;
    const reasons = [...errors];
    if (file !== undefined && !signal.aborted) {
      try {
        await this.#session.load(code, file);
        this.obstacle = undefined;
        return !signal.aborted;
      } catch (error) {
        reasons.push(errorSummary(error).replace(file, shown(code)));
      }
    }
    if (signal.aborted) return false;
    if (this.#host.remote) throw new Error(reasons.join('\n    '));
    this.obstacle = `the function ${this.#declared.label}: ${reasons[0]?.split('\n')[0]}`;
    this.#host.notice(
      ['its records wait for the next change of its code:', ...reasons].join('\n    '),
    );
    return false;
  }
}

function shown({ file, inline }: Code): string {
  return inline === undefined ? relative('.', file) : 'the inline code';
}

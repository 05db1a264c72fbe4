import { dirname } from 'node:path';
import type { StreamEvent, Trigger, TriggerContext, TriggerFailure } from '../../public-types.ts';
import { clientOn, connect, errorSummary, TRIGGER_AGENT, within } from '../client/index.ts';
import { membersOf } from '../formats/index.ts';
import {
  HandlerPool,
  isEmulator,
  LOAD_MS,
  partsAt,
  startTriggerWith,
  urlHandler,
} from '../triggers/index.ts';
import type { Code } from './code.ts';
import type { DeclaredFunction } from './declare.ts';
import type { Discards } from './discards.ts';
import { environmentOf } from './environment.ts';
import type { Mapping } from './mapping.ts';
import type { Progress } from './progress.ts';
import type { Remote } from './remote.ts';

/** How long the end of a session waits for the calls in flight. */
const GRACE_MS = 5_000;
/** The retry policy of a single API call. */
const RETRIES = { pauseMsFirst: 20, pauseMsMax: 400, waitMsMax: 5_000 };
const NOT_REPORTED =
  'its batchItemFailures count as a success, as in Lambda, since the trigger lacks ReportBatchItemFailures';
const IN_STRING =
  'its batchItemFailures are within a string, and count as a success: return the object, and not its JSON';

export interface Host {
  readonly endpoint: string;
  readonly remote: Remote | undefined;
  readonly progress: Progress;
  readonly discards: Discards;
  readonly notice: (message: string) => void;
  readonly inform: (message: string) => void;
}

/** The processes and triggers of one version of a function's code. */
export class Session {
  readonly #declared: DeclaredFunction;
  readonly #host: Host;
  readonly #triggers: Trigger[] = [];
  readonly #stopping = new AbortController();
  /** Calls that fail after this were cut off. Their records must not be discarded, and come again. */
  readonly #abandoned = new AbortController();
  readonly #callUrl: ReturnType<typeof urlHandler> | undefined;
  #pool: HandlerPool | undefined;

  constructor(declared: DeclaredFunction, host: Host) {
    this.#declared = declared;
    this.#host = host;
    const { target } = declared;
    if (target instanceof URL)
      this.#callUrl = urlHandler(target, isEmulator(target), this.#abandoned.signal);
  }

  /** Rejects with the reason if the handler cannot be loaded. */
  async load(code: Code, file: string): Promise<void> {
    const { directory, layers, name, interpreter, inline } = code;
    const { timeoutMs, arn, memory } = this.#declared;
    const { endpoint, remote } = this.#host;
    const environment = environmentOf(this.#declared, code, endpoint, remote?.caFile);
    const root = inline === undefined ? directory : dirname(file);
    const python = interpreter === undefined ? undefined : { interpreter, root };
    this.#pool = new HandlerPool({
      file,
      name,
      environment,
      timeoutMs,
      arn,
      memory,
      python,
      deployment: { directory, layers },
    });
    await this.#pool.start();
  }

  /** Starts the triggers. */
  async deliver(): Promise<void> {
    for (const mapping of this.#declared.mappings.slice(this.#triggers.length)) {
      const trigger = await this.#trigger(mapping);
      this.#triggers.push(trigger);
      if (this.#stopping.signal.aborted) await trigger.stop();
    }
  }

  /** Stops the triggers until the next `deliver`, and keeps the processes. Resolves when no call is in flight. */
  async suspend(): Promise<void> {
    await Promise.all(this.#triggers.splice(0).map((trigger) => trigger.stop()));
  }

  /** Only fixes where the triggers begin, so that `LATEST` does not pass the records that come while there is no handler. */
  async mark(): Promise<void> {
    for (const mapping of this.#declared.mappings) await (await this.#trigger(mapping)).stop();
  }

  /** Resolves when the triggers have delivered the changes so far, or have stopped. Resolves with the error of a handler that keeps failing. */
  caughtUp(): Promise<string | undefined> {
    const all = this.#triggers.map((trigger) =>
      trigger.caughtUp().catch((error: unknown) => {
        if (this.#triggers.includes(trigger) && !this.#stopping.signal.aborted) throw error;
      }),
    );
    return Promise.all(all).then(() => undefined, errorSummary);
  }

  async end(): Promise<void> {
    this.#stopping.abort();
    const stopped = Promise.all(this.#triggers.map((trigger) => trigger.stop()));
    // In production, a call has its whole timeout, as in Lambda.
    await (this.#host.remote ? stopped : within(GRACE_MS, stopped)).catch(() =>
      this.#host.notice('a call is cut off, and its records will come again'),
    );
    this.abandon();
  }

  abandon(): void {
    this.#abandoned.abort();
    this.#pool?.kill();
  }

  #trigger({ id, options, reportsFailures }: Mapping): Promise<Trigger> {
    const { name, label, target, timeoutMs } = this.#declared;
    const { endpoint, progress, discards, remote } = this.#host;
    const { signal } = this.#abandoned;
    const notice = (message: string) => signal.aborted || this.#host.notice(message);
    const handler = async (event: StreamEvent, context: TriggerContext) => {
      const result = await (this.#pool?.call(event, { ...context, functionName: name }) ??
        this.#callUrl?.(event, context, () => {}));
      if (typeof result === 'string' && result.includes('"batchItemFailures"')) notice(IN_STRING);
      if (reportsFailures) return result;
      if ([membersOf(result)['batchItemFailures'] ?? []].flat().length > 0) notice(NOT_REPORTED);
      return undefined;
    };
    const onFailure = (failure: TriggerFailure) => {
      if (!signal.aborted) discards.add(label, options.table, failure);
    };
    // The pool ends a call at its timeout, but may have to start a process first.
    const limits =
      target instanceof URL
        ? { timeoutMs, concurrency: isEmulator(target) ? 1 : undefined }
        : { timeoutMs: timeoutMs + LOAD_MS };
    const own = { ...options, ...limits, handler, notice };
    if (remote) {
      const all = { ...own, ...remote.options, endpoint, name: `${remote.name}.${id}` };
      return startTriggerWith(all, partsAt(all));
    }
    const transport = connect({ endpoint, userAgent: TRIGGER_AGENT });
    const client = clientOn(transport, { ...RETRIES, stopping: this.#stopping.signal });
    const checkpoints = progress.checkpoints(`${options.table}/${id}`, signal);
    return startTriggerWith(
      { ...own, name, onFailure },
      { client, checkpoints, reportsStuck: true, close: () => client.close() },
    );
  }
}

// One call of a handler, by the rules of Lambda's runtime for Node.js (aws-lambda-nodejs-runtime-interface-client 3).
import { randomUUID } from 'node:crypto';
import {
  clearInterval,
  performance,
  setImmediate,
  setInterval,
} from '../../platform/timers/index.ts';
import type {
  StreamEvent,
  TriggerCallback,
  TriggerContext,
  TriggerOptions,
} from '../../public-types.ts';
import { errorSummary, within } from '../client/index.ts';
import { isLoadingFiles, PendingWork } from './pending-work.ts';

export type Handler = TriggerOptions['handler'];

/** Nothing tells when a timer or a socket ceases to keep a process alive, so that pending work is polled this often, in milliseconds. */
const POLL_MS = 10;
/** The maximum time to wait for timers after a callback. Later ones are mostly those of idle pools and of watchdogs. */
const AFTER_CALLBACK_MS = 1_000;
/** During this initial period, a call without a response also waits for file reads that other code has started. */
const LOADING_MS = 1_000;
const NO_REASON = 'it gave no reason';
/** A use of a member of the context that does not respond to the call. */
const CONTEXT_FACT =
  /[\w$]+\.(?:awsRequestId|function(?:Name|Version)|invokedFunctionArn|memoryLimitInMB|log(?:Group|Stream)Name|callbackWaitsForEmptyEventLoop|getRemainingTimeInMillis)\b/g;

export interface Runtime {
  readonly facts: StaticContext;
  readonly timeoutMs: number;
  /** The first value of `callbackWaitsForEmptyEventLoop`. */
  readonly callbackWaits: boolean;
  /** Whether a handler that has finished its work without giving a result counts as successful. */
  takesSilence(invocation: Invocation): boolean;
}

/**
 * The first result of a handler counts: its promise, an exception, its callback, or `done`, `succeed` or `fail` of its context. A
 * handler that gives none has succeeded when nothing is left that could give one.
 */
export class Invocation {
  readonly outcome: Promise<unknown>;
  readonly #runtime: Runtime;
  readonly #work = new PendingWork((error) => this.#settled.reject(error));
  readonly #settled = Promise.withResolvers<unknown>();
  readonly #began = performance.now();
  readonly #ignoresAnswers: boolean;
  /** The function behind the callback and the context's methods. */
  #answerer: WeakRef<object> | undefined;
  #answeredAt: number | undefined;
  #hasPromised = false;
  #isClosed = false;
  #result: unknown;
  #poll: NodeJS.Timeout | undefined;

  constructor(handler: Handler, event: StreamEvent, runtime: Runtime) {
    this.#runtime = runtime;
    this.outcome = this.#settled.promise.finally(() => this.close());
    const returned = this.#call(handler, event);
    const isPromise = typeof Object(returned).then === 'function';
    this.#ignoresAnswers = !isPromise && ignoresArguments(handler, 1);
    if (isPromise) this.#follow(returned);
    else {
      // Lambda drops what a plain function returns, and with it the records that its batchItemFailures name.
      if (this.isSilent) this.#result = returned;
      this.#watch();
    }
  }

  get hasPromised(): boolean {
    return this.#hasPromised;
  }

  /** Whether no result can come any more, by the handler's source or because nothing refers to its callback and its context. */
  get cannotAnswer(): boolean {
    return this.#ignoresAnswers || this.#answerer?.deref() === undefined;
  }

  /** Whether half of the timeout has passed. The call then stops waiting for unbounded work, unless the result may depend on it. */
  get isLate(): boolean {
    return performance.now() - this.#began > this.#runtime.timeoutMs / 2;
  }

  /** Whether the handler has neither answered nor promised to. */
  get isSilent(): boolean {
    return this.#answeredAt === undefined && !this.#hasPromised;
  }

  /** Nothing is left to wait for. */
  end(): void {
    this.#settled.resolve(this.#result);
  }

  /** Stops watching the handler's work. */
  close(): void {
    this.#isClosed = true;
    this.#work.stop();
    clearInterval(this.#poll);
  }

  /** No function that the invocation keeps may be made in here, since it would keep the callback and the context, too. */
  #call(handler: Handler, event: StreamEvent): unknown {
    const answer = (error: unknown, result: unknown, waits: boolean) =>
      this.#answer(error, result, waits);
    this.#answerer = new WeakRef(answer);
    const context = contextOf(this.#runtime, (error, result) => answer(error, result, false));
    const callback: TriggerCallback = (error, result) =>
      answer(error || undefined, result, context.callbackWaitsForEmptyEventLoop);
    const call = () => handler(event, context, callback);
    try {
      const isAsync = Object(handler)[Symbol.toStringTag] === 'AsyncFunction';
      return isAsync ? call() : this.#work.run(call);
    } catch (error) {
      return this.#fail(error);
    }
  }

  #answer(error: unknown, result: unknown, waits: boolean): void {
    if (this.#answeredAt !== undefined) return;
    this.#answeredAt = performance.now();
    this.#result = result;
    if (error !== undefined && error !== null) this.#settled.reject(error);
    else if (waits) this.#watch();
    else this.end();
  }

  #fail(error: unknown): void {
    this.#answer(error ?? NO_REASON, undefined, false);
  }

  #follow(promise: unknown): void {
    this.#hasPromised = true;
    this.#work.stop();
    void Promise.resolve(promise)
      .then(
        (result) => this.#answer(undefined, result, false),
        (error) => this.#fail(error),
      )
      .then(() => this.end());
  }

  #watch(): void {
    if (this.#poll || this.#isClosed) return;
    const check = () => {
      if (!this.#isClosed && this.#isOver()) this.end();
    };
    setImmediate(check);
    this.#poll = setInterval(check, POLL_MS).unref();
  }

  #isOver(): boolean {
    const { timeoutMs } = this.#runtime;
    if (this.#answeredAt !== undefined) {
      const timersUntil = this.#answeredAt + AFTER_CALLBACK_MS;
      if (this.isLate) return true;
      if (this.#hasPromised) return performance.now() > timersUntil;
      return !this.#work.remains({ countsLasting: false, timersUntil });
    }
    // A timer that is due when the time is all but over could only make the call fail.
    const awaited = this.cannotAnswer
      ? { countsLasting: !this.isLate, timersUntil: this.#began + 0.9 * timeoutMs }
      : { countsLasting: true, timersUntil: Number.POSITIVE_INFINITY };
    if (this.#work.remains(awaited)) return false;
    const isEarly = performance.now() - this.#began < LOADING_MS && !this.isLate;
    // Since not all reads can be seen, a handler that can still report a failure is given the time.
    if (isEarly && (!this.cannotAnswer || isLoadingFiles())) return false;
    return this.#runtime.takesSilence(this);
  }
}

/** Calls a handler in a process that it shares with others, whose event loop is never empty. `running` has its promise until that settles. */
export async function invoke(
  handler: Handler,
  event: StreamEvent,
  name: string,
  timeoutMs: number,
  running?: Set<Promise<unknown>>,
): Promise<unknown> {
  // A callback may wait in a queue or a pool of connections, where it cannot be seen.
  const takesSilence = () => handler.length < 3 || ignoresArguments(handler, 2);
  const runtime = { facts: staticContextOf(name), timeoutMs, callbackWaits: false, takesSilence };
  const invocation = new Invocation(handler, event, runtime);
  if (running && invocation.hasPromised) {
    const settled = invocation.outcome.catch(() => {}).finally(() => running.delete(settled));
    running.add(settled);
  }
  try {
    return await within(timeoutMs, invocation.outcome);
  } catch (error) {
    if (!invocation.isSilent || takesSilence()) throw error;
    throw new Error(
      `${errorSummary(error)}, without a call of the callback that the handler declares`,
    );
  } finally {
    invocation.close();
  }
}

/** Whether the source of a function proves that it does not respond through any argument after the first `count`. In doubt, it does not. */
export function ignoresArguments(handler: Handler, count: number): boolean {
  const [, head, body] = /^([^=()]*\([^=()'"`/]*\)|[\w$]+\s*=>)(.*)$/s.exec(String(handler)) ?? [];
  if (head === undefined || body === undefined) return false;
  if (head.includes('...') || /\b(?:arguments|eval|native code)\b/.test(body)) return false;
  const uses = body.replaceAll(CONTEXT_FACT, '');
  const later = head.split(',').slice(count);
  return later
    .flatMap((one) => one.match(/[^\s:{}[\])]+/g) ?? [])
    .every((one) => !uses.includes(one));
}

/** The environment variables in which Lambda describes a function. */
export function lambdaVariables(name: string, memory = '128') {
  return {
    AWS_LAMBDA_FUNCTION_NAME: name,
    AWS_LAMBDA_FUNCTION_VERSION: '$LATEST',
    AWS_LAMBDA_FUNCTION_MEMORY_SIZE: memory,
    AWS_LAMBDA_LOG_GROUP_NAME: `/aws/lambda/${name}`,
    AWS_LAMBDA_LOG_STREAM_NAME: 'local',
  };
}

export type StaticContext = ReturnType<typeof staticContextOf>;

/** The members of the context that are the same for all calls. */
export function staticContextOf(name: string, memory?: string, arn?: string) {
  const variables = lambdaVariables(name, memory);
  return {
    functionName: name,
    functionVersion: variables.AWS_LAMBDA_FUNCTION_VERSION,
    invokedFunctionArn: arn ?? `arn:aws:lambda:local:000000000000:function:${name}`,
    memoryLimitInMB: variables.AWS_LAMBDA_FUNCTION_MEMORY_SIZE,
    logGroupName: variables.AWS_LAMBDA_LOG_GROUP_NAME,
    logStreamName: variables.AWS_LAMBDA_LOG_STREAM_NAME,
  };
}

function contextOf(
  { facts, timeoutMs, callbackWaits }: Runtime,
  done: TriggerCallback,
): TriggerContext {
  const deadline = performance.now() + timeoutMs;
  return {
    awsRequestId: randomUUID(),
    ...facts,
    callbackWaitsForEmptyEventLoop: callbackWaits,
    getRemainingTimeInMillis: () => Math.max(0, Math.floor(deadline - performance.now())),
    done,
    succeed: (result) => done(undefined, result),
    fail: (error) => done(error ?? NO_REASON),
  };
}

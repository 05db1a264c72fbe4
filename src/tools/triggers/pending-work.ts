import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { performance } from '../../platform/timers/index.ts';

/** The members of Node's resources that tell whether they still wait for something. */
interface Resource {
  hasRef?(): boolean;
  /** The file descriptor of a pipe. */
  readonly fd?: number;
  /** The period of an interval timer. */
  readonly _repeat?: number | null;
  /** The delay of a timer. */
  readonly _idleTimeout?: number;
  /** The completion callback of a background job of node:crypto. */
  readonly ondone?: unknown;
  /** The input that a job of node:zlib is processing. */
  readonly buffer?: unknown;
}

interface Begun {
  readonly type: string;
  readonly resource: Resource;
  readonly at: number;
}

interface Awaited {
  /** Intervals and open connections may last for ever. */
  readonly countsLasting: boolean;
  /** Timers that are due after this value of `performance.now()` do not count. */
  readonly timersUntil: number;
}

/** The resources that end by themselves when their operation does. Many others end only when they are collected as garbage. */
const OPERATION =
  /^(?:FSREQ\w+|FILEHANDLECLOSEREQ|GET\w+REQWRAP|QUERYWRAP|\w+CONNECTWRAP|WRITEWRAP|HTTPCLIENTREQUEST)$/;
const STDERR = 2;

/**
 * Whether the process works on a file for a promise. A function may wait for one that it has not made, such as a module or an SDK's settings.
 * Node.js does not show the work of `readFile`.
 */
export function isLoadingFiles(): boolean {
  return process
    .getActiveResourcesInfo()
    .some((type) => type === 'FSReqPromise' || type === 'CloseReq');
}

/**
 * The timers, requests and connections that one function has begun, directly or in its callbacks. It stands in for an event loop of
 * that function's own. Work that the function hands to a connection or a queue that existed before cannot be seen.
 */
export class PendingWork {
  readonly #isInside = new AsyncLocalStorage<true>();
  readonly #resources = new Map<number, Begun>();
  /** A request of `fetch` has no resource of its own. */
  readonly #fetches = new Set<unknown>();
  readonly #hook = createHook({
    init: (id, type, _cause, resource) => {
      if (type !== 'PROMISE' && this.#isInside.getStore())
        this.#resources.set(id, { type, resource, at: performance.now() });
    },
    destroy: (id) => void this.#resources.delete(id),
  });
  readonly #onFetchEnd = (message: unknown) => void this.#fetches.delete(Object(message).request);
  readonly #channels = Object.entries({
    'undici:request:create': (message: unknown) => {
      if (this.#isInside.getStore()) this.#fetches.add(Object(message).request);
    },
    'undici:request:trailers': this.#onFetchEnd,
    'undici:request:error': this.#onFetchEnd,
  });
  readonly #onUncaught: (error: unknown) => void;

  /** `onUncaught` learns of an exception that nothing in the work has caught. The process deals with it as it otherwise would. */
  constructor(onUncaught: (error: unknown) => void) {
    this.#onUncaught = (error) => {
      if (this.#isInside.getStore()) onUncaught(error);
    };
  }

  /** Calls the function, and watches its work until {@link stop}. Meanwhile, all promises of the process are slower. */
  run<T>(begin: () => T): T {
    this.#hook.enable();
    for (const [name, listener] of this.#channels) subscribe(name, listener);
    process.on('uncaughtExceptionMonitor', this.#onUncaught);
    // Without a listener, a rejection becomes an exception. Ours must not be the one that prevents this.
    if (process.listenerCount('unhandledRejection') > 0)
      process.on('unhandledRejection', this.#onUncaught);
    return this.#isInside.run(true, begin);
  }

  stop(): void {
    this.#hook.disable();
    this.#isInside.disable();
    for (const [name, listener] of this.#channels) unsubscribe(name, listener);
    process.off('unhandledRejection', this.#onUncaught);
    process.off('uncaughtExceptionMonitor', this.#onUncaught);
  }

  /** Whether something is left that would keep a process alive. */
  remains({ countsLasting, timersUntil }: Awaited): boolean {
    if (this.#fetches.size > 0) return true;
    return [...this.#resources.values()].some(({ type, resource, at }) => {
      if (OPERATION.test(type) || resource.ondone !== undefined) return true;
      if (type === 'ZLIB') return Boolean(resource.buffer);
      if (type === 'Timeout' && at + (resource._idleTimeout ?? 0) > timersUntil) return false;
      // The standard streams are opened lazily on their first use.
      if (type === 'TTYWRAP' || (type === 'PIPEWRAP' && (resource.fd ?? 0) <= STDERR)) return false;
      const isLasting =
        type === 'Timeout' ? resource._repeat : !['Immediate', 'PROCESSWRAP'].includes(type);
      return (countsLasting || !isLasting) && resource.hasRef?.() === true;
    });
  }
}

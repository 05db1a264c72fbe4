import { invariant } from '../invariant/index.ts';
import { type ErrorClass, revivedError, type SentError, sentError } from './errors.ts';

/** Parameters and results must be fit for `structuredClone`. They may not be copied, so that neither side may change them. */
export type Methods<Of> = { readonly [Name in keyof Of]: (...parameters: never) => unknown };

/** Calls the methods of the other side of a session. */
export interface Caller<Of extends Methods<Of>> {
  call<Name extends keyof Of & string>(
    method: Name,
    ...parameters: Parameters<Of[Name]>
  ): Promise<Awaited<ReturnType<Of[Name]>>>;
}

export type CallMessage = { readonly session: number; readonly id: number } & (
  | { readonly kind: 'call'; readonly method: string; readonly parameters: readonly unknown[] }
  | { readonly kind: 'result'; readonly value: unknown }
  | { readonly kind: 'error'; readonly error: SentError }
);

export interface EndpointOptions {
  readonly session: number;
  readonly errors: readonly ErrorClass[];
  readonly send: (message: CallMessage) => void;
  /** Handles a call of the other side. */
  readonly serve: (method: string, parameters: readonly unknown[]) => Promise<unknown>;
}

export function invoke(target: object, method: string, parameters: readonly unknown[]): unknown {
  const found: unknown = Reflect.get(target, method);
  invariant(typeof found === 'function', `a session has no method ${method}`);
  return Reflect.apply(found, target, parameters);
}

/** One end of a session. Both ends make calls and serve them. An error that comes back to the end that has thrown it is the same object. */
export class Endpoint<Of extends Methods<Of>> implements Caller<Of> {
  readonly #options: EndpointOptions;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #serving = new Set<Promise<void>>();
  /** The errors that this end has thrown and those that it has been sent, each with the number of its call. */
  readonly #thrown = new Map<number, unknown>();
  readonly #caught = new Map<unknown, number>();
  #calls = 0;
  #end: { readonly error: Error | undefined } | undefined;

  constructor(options: EndpointOptions) {
    this.#options = options;
  }

  /** Whether nothing happens in the session until the other end sends something. */
  get isWaiting(): boolean {
    return this.#pending.size > 0 && this.#serving.size === 0;
  }

  /** The result need not be awaited, since a caller may make several calls ahead and then give up. */
  call<Name extends keyof Of & string>(method: Name, ...parameters: Parameters<Of[Name]>) {
    const { session, send } = this.#options;
    const result = Promise.withResolvers<unknown>();
    result.promise.catch(() => {});
    if (!this.#end) {
      const id = ++this.#calls;
      this.#pending.set(id, result);
      send({ kind: 'call', session, id, method, parameters });
    } else if (this.#end.error) result.reject(this.#end.error);
    return result.promise as Promise<Awaited<ReturnType<Of[Name]>>>;
  }

  receive(message: CallMessage): void {
    if (this.#end) return;
    const { id } = message;
    if (message.kind === 'call') {
      const served = this.#answer(id, message.method, message.parameters);
      this.#serving.add(served);
      void served.finally(() => this.#serving.delete(served));
      return;
    }
    const pending = this.#pending.get(id);
    invariant(pending !== undefined, 'a session has a response without a call');
    this.#pending.delete(id);
    if (message.kind === 'result') pending.resolve(message.value);
    else pending.reject(this.#errorOf(id, message.error));
  }

  /** Calls reject with the error from now on. Without one, they never end. Resolves when the calls of the other end are served. */
  async close(error?: Error): Promise<void> {
    this.#end ??= { error };
    if (error) for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
    await Promise.all(this.#serving);
  }

  async #answer(id: number, method: string, parameters: readonly unknown[]): Promise<void> {
    const { session, errors, send, serve } = this.#options;
    try {
      const value = await serve(method, parameters);
      if (!this.#end) send({ kind: 'result', session, id, value });
    } catch (thrown) {
      this.#thrown.set(id, thrown);
      const error = { ...sentError(thrown, errors), ofCall: this.#caught.get(thrown) };
      if (!this.#end) send({ kind: 'error', session, id, error });
    }
  }

  #errorOf(id: number, sent: SentError): unknown {
    if (sent.ofCall !== undefined) return this.#thrown.get(sent.ofCall);
    const error = revivedError(sent, this.#options.errors);
    this.#caught.set(error, id);
    return error;
  }
}

/** One end of a channel that has only one session, such as that between a supervisor and its process. `methods` serves the other end. */
export function soleEndpoint<Of extends Methods<Of>>(
  send: EndpointOptions['send'],
  methods: object,
): Endpoint<Of> {
  const serve: EndpointOptions['serve'] = async (...call) => invoke(methods, ...call);
  return new Endpoint({ session: 0, errors: [], send, serve });
}

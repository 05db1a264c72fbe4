import type { Source } from '../../../api/policy/index.ts';
import { setImmediate } from '../../../platform/timers/index.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { PathOptions } from './path-options.ts';
import { headersOf } from './reply-writer.ts';
import { onHangUp } from './source.ts';

/** A `POST /` from a client in this process. */
export interface DirectRequest {
  /** By their names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Uint8Array;
  /** Whether the client has given up, as it would by closing its connection. */
  hasLeft(): boolean;
}

export interface DirectResponse {
  readonly status: number;
  /** Those that a response over HTTP has, by their names in lower case. */
  readonly headers: Record<string, string>;
  readonly body: Uint8Array;
}

/** `settle` is called once. Without a response, the connection has been broken. */
export type Direct = (request: DirectRequest, settle: (response?: DirectResponse) => void) => void;

/** Takes requests without a socket. Each counts as a connection of its own, and passes all stages behind the transport. */
export class DirectPath {
  readonly #options: PathOptions;
  /** The functions that end the requests in flight. */
  readonly #open = new Set<(reply?: HttpReply) => void>();
  #onIdle: (() => void) | undefined;

  constructor(options: PathOptions) {
    this.#options = options;
  }

  readonly send: Direct = (request, settle) => {
    const { admission, nextId, timeOfDay, givesUp, failed } = this.#options;
    const end = (reply?: HttpReply) => {
      if (!this.#open.delete(end)) return;
      if (!reply) settle();
      else {
        const headers = headersOf(reply, nextId(), timeOfDay?.());
        settle({ status: reply.status, headers, body: reply.body });
      }
      if (this.#open.size === 0) this.#onIdle?.();
    };
    this.#open.add(end);
    const hasLeft = () => givesUp() || request.hasLeft() || !this.#open.has(end);
    const source = { address: '127.0.0.1', isSecure: false, hasLeft };
    onHangUp(source, end);
    // Many requests are answered without a turn of the event loop. A client that polls with them would keep all timers from firing.
    setImmediate(() => {
      try {
        if (this.#open.has(end)) admission.handle(requestOf(request, source), { respond: end });
      } catch (error) {
        failed('request failed', error);
        end();
      }
    });
  };

  /** Ends the requests in flight with this reply, or breaks their connections. */
  endAll(reply?: HttpReply): void {
    for (const end of this.#open) end(reply);
  }

  /** Resolves when no request is in flight. */
  whenIdle(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#open.size === 0) resolve();
      else this.#onIdle = resolve;
    });
  }
}

function requestOf({ headers, body }: DirectRequest, source: Source): HttpRequest {
  const header = (name: string) => headers.get(name);
  return {
    method: 'POST',
    path: '/',
    query: '',
    header,
    headerValues: header,
    body,
    sentBody: body,
    keepBody() {},
    source,
    caller: undefined,
    onBackoff: undefined,
  };
}

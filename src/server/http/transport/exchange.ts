import type { Caller, Source } from '../../../api/policy/index.ts';
import { dataViewOf } from '../../../base/bytes/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import type { Trace } from '../../../base/monitor/index.ts';
import type { PlainHead } from '../../../platform/sigv4/index.ts';
import type { AuthOutcome } from '../../auth/index.ts';
import type { HeaderName, HttpReply, HttpRequest, RequestHandler, Responder } from '../request.ts';
import { compressed, encodingFor, wantsCompression } from './compression.ts';
import { headerValue, PLACES } from './head-parser.ts';

/** The connection of an exchange. */
export interface ExchangeOwner {
  readonly source: Source;
  /** Called when the exchange has its reply in the form in which it is sent. */
  answered(exchange: Exchange): void;
  /** Called if the handler has thrown, so that no response may come. */
  failed(error: unknown): void;
}

const NOTHING = new Uint8Array();

/** A request of the fast path and, later, the response to it. */
export class Exchange implements HttpRequest, Responder {
  /** Bytes that are taken from the budget until the response is written. */
  readonly charge: number;
  caller: Caller | undefined;
  verdict: AuthOutcome | undefined;
  onBackoff: ((awaitsRoom?: boolean) => void) | undefined;
  trace: Trace | undefined;
  readonly #owner: ExchangeOwner;
  readonly #head: string;
  readonly #spans: readonly number[];
  /** Like the body, it lies in a chunk of the socket. */
  #plainHead: PlainHead | undefined;
  #body: Uint8Array;
  #keepsBody = false;
  #isAnswered = false;
  #reply: HttpReply | undefined;

  constructor(
    owner: ExchangeOwner,
    head: string,
    plainHead: PlainHead,
    body: Uint8Array,
    charge: number,
  ) {
    this.#owner = owner;
    this.#head = head;
    this.#spans = plainHead.spans;
    this.#plainHead = plainHead;
    this.#body = body;
    this.charge = charge;
  }

  get method(): string {
    return 'POST';
  }

  get path(): string {
    return '/';
  }

  get query(): string {
    return '';
  }

  get body(): Uint8Array {
    return this.#body;
  }

  get sentBody(): Uint8Array {
    return this.#body;
  }

  get plainHead(): PlainHead {
    if (this.#plainHead !== undefined) return this.#plainHead;
    const view = dataViewOf(Buffer.from(this.#head, 'latin1'));
    return { view, start: 0, places: PLACES, spans: this.#spans };
  }

  get source(): Source {
    return this.#owner.source;
  }

  keepBody(): void {
    if (!this.#keepsBody) this.#body = Buffer.from(this.#body);
    this.#keepsBody = true;
  }

  headerValues(name: string): string | undefined {
    return headerValue(this.#head, this.#spans, name);
  }

  header(name: HeaderName): string | undefined {
    return headerValue(this.#head, this.#spans, name);
  }

  /** Calls the handler. Afterwards the chunk is released, since it may be large, and the verdict is cleared, since the key may be revoked. */
  begin(handler: RequestHandler): void {
    try {
      handler(this, this);
    } catch (error) {
      this.#owner.failed(error);
    }
    this.verdict = undefined;
    this.#plainHead = undefined;
    if (!this.#keepsBody) this.#body = NOTHING;
  }

  /** The reply, or undefined until it can be written. */
  get reply(): HttpReply | undefined {
    return this.#reply;
  }

  respond(reply: HttpReply): void {
    if (this.#isAnswered) throw new InvariantError('a request was answered twice');
    this.#isAnswered = true;
    const encoding = wantsCompression(reply) && encodingFor(this.header('accept-encoding'));
    if (encoding) {
      compressed(reply, encoding).then(
        (smaller) => this.#settle(smaller),
        () => this.#settle(reply),
      );
    } else {
      this.#settle(reply);
    }
  }

  #settle(reply: HttpReply): void {
    this.#reply = reply;
    this.#owner.answered(this);
  }
}

import { ApiError, type ApiRequest, type ApiResponse, errorResponse } from '../dynamodb/index.ts';
import type { Clock } from '../ports/index.ts';

/** The cost of a smaller body is mostly that of any request. */
export const LARGE_BYTES = 32 * 1024;
/** No further request begins while so many bytes are under way. They keep log, network and engine busy. */
const UNDER_WAY_BYTES = 2 * 1024 * 1024;
/** A request counts as under way for at most this long, so that a group that does not answer does not stop writes to the others. */
const UNDER_WAY_MS_MAX = 1_000;
/** If the first of the queue has waited for this long, new requests are refused at once. */
const LATE_MS = 2_000;
/** A request that has waited for this long is refused instead of begun. */
const WAIT_MS_MAX = 4_000;

type Handle = (request: ApiRequest) => Promise<ApiResponse>;

interface Waiting {
  readonly request: ApiRequest;
  readonly since: number;
  /** Only the time of day passes while the machine is suspended (F18). */
  readonly wallSince: number;
  readonly resolve: (response: ApiResponse | Promise<ApiResponse>) => void;
}

/**
 * Lets requests with large bodies take turns (S4). Parsing, forwarding, logging and applying each cost in proportion to the body. If all
 * began at once, they would run out of time together and be repeated. Here they wait before anything is spent on them. Waiting is cheaper
 * than a refusal, after which the client sends the body again.
 */
export class LargeRequests {
  readonly #handle: Handle;
  readonly #clock: Clock;
  /** The listener's budget of memory bounds the queue, since it counts each request until it is answered. */
  readonly #queue: Waiting[] = [];
  #bytes = 0;
  #isPaused = false;

  constructor(handle: Handle, clock: Clock) {
    this.#handle = handle;
    this.#clock = clock;
  }

  handle(request: ApiRequest): Promise<ApiResponse> {
    if (request.body.length < LARGE_BYTES) return this.#handle(request);
    if (this.#hasRoom()) return this.#begin(request);
    const since = this.#clock.monotonic();
    if (since - (this.#queue[0]?.since ?? since) >= LATE_MS) return Promise.resolve(refusal());
    // The body lies in the memory of its socket (E8).
    const kept = { ...request, body: new Uint8Array(request.body) };
    const wallSince = this.#clock.wall();
    return new Promise((resolve) => this.#queue.push({ request: kept, since, wallSince, resolve }));
  }

  /** No large request begins during a pause, so that the turns of the event loop become short (H6). */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#next();
  }

  #hasRoom(): boolean {
    return !this.#isPaused && this.#bytes < UNDER_WAY_BYTES;
  }

  #begin(request: ApiRequest): Promise<ApiResponse> {
    let bytes = request.body.length;
    this.#bytes += bytes;
    const release = () => {
      timer.cancel();
      this.#bytes -= bytes;
      bytes = 0;
      this.#next();
    };
    const timer = this.#clock.after(UNDER_WAY_MS_MAX, release);
    return this.#handle(request).finally(release);
  }

  #next(): void {
    const now = this.#clock.monotonic();
    while (this.#hasRoom()) {
      const first = this.#queue.shift();
      if (!first) return;
      const waitedMs = Math.max(now - first.since, this.#clock.wall() - first.wallSince);
      first.resolve(waitedMs >= WAIT_MS_MAX ? refusal() : this.#begin(first.request));
    }
  }
}

function refusal(): ApiResponse {
  const text = 'The node has more large requests than it can serve in time: try again';
  return errorResponse(new ApiError('ThrottlingException', text));
}

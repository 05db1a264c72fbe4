import type { ByteReader } from '../../base/bytes/index.ts';
import { SequenceMap } from '../../base/collections/index.ts';

/** Undefined: it is not known whether the request was executed. `too-large`: it fits into no frame, and was not sent. */
export type LinkReply = ByteReader | 'too-large' | undefined;

interface PendingRequest {
  readonly expiresAt: number;
  readonly isWatched: boolean;
  readonly settle: (reply: LinkReply) => void;
}

/** The requests in flight on one link, by id. A request leaves the table when its response arrives or when it fails. */
export class PendingRequests {
  readonly #requests = new SequenceMap<PendingRequest>();
  #nextId = 1;

  get isEmpty(): boolean {
    return this.#requests.size === 0;
  }

  /** Returns the id that the response will carry. */
  add(request: PendingRequest): number {
    const id = this.#nextId++;
    this.#requests.set(id, request);
    return id;
  }

  /** Delivers a response, unless its request has already failed. A response that cannot be decoded fails the request. */
  settle(id: number, reply: ByteReader): void {
    const request = this.#requests.take(id);
    if (!request) return;
    try {
      request.settle(reply);
    } catch (error) {
      request.settle(undefined);
      throw error;
    }
  }

  failTooLarge(id: number): void {
    this.#requests.take(id)?.settle('too-large');
  }

  failAll(): void {
    this.#fail(() => true);
  }

  failExpired(now: number): void {
    this.#fail(({ expiresAt }) => expiresAt <= now);
  }

  failWatched(): void {
    this.#fail(({ isWatched }) => isWatched);
  }

  #fail(which: (request: PendingRequest) => boolean): void {
    for (const [id, request] of this.#requests.entries()) {
      if (which(request)) this.#requests.take(id)?.settle(undefined);
    }
  }
}

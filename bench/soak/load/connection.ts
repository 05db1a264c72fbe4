import type { Socket } from 'node:net';
import type { Semaphore } from '../../../src/base/budgets/index.ts';
import { type OnReply, ReplyReader } from '../../load/reply-reader.ts';
import { type Address, dial } from '../../load/wire.ts';
import type { RequestMaker } from './request-maker.ts';

export type Kind = 'put' | 'get' | 'batch' | 'batchGet';

const CONNECT_AGAIN_MS = 50;
const ATTEMPT = 'amz-sdk-request: attempt=';
/** All connections read into the same buffer, because a response is not used after its callback has returned. */
const READ_BYTES = 256 * 1024;
const readBuffer = Buffer.allocUnsafe(READ_BYTES);

/** Receives the events of connections. */
export interface ConnectionOwner {
  /** Limits the connections that are opened again at a time. */
  readonly openings?: Semaphore | undefined;
  /** The connection is open, and there are no unanswered requests. */
  connected(connection: Connection): void;
  /** The oldest request was answered. `dueAt` is the value that was given to {@link Connection.send}. */
  answered(
    connection: Connection,
    kind: Kind,
    key: number,
    dueAt: number,
    status: number,
    body: Buffer,
  ): void;
  /** The request will not be answered. */
  lost(connection: Connection, kind: Kind, key: number): void;
  /** The node does not listen, or the connection broke. It is opened again. */
  disconnected(reason: string): void;
}

/**
 * One client: a raw socket with up to `depth` unanswered requests, which is opened again whenever it breaks. Each request stays in a slot
 * of the connection's own buffer until it is answered, so that sending allocates almost nothing.
 */
export class Connection {
  readonly index: number;
  /** The time of its next request, if the load has a pace. */
  nextAt = 0;
  lastSuccessAt = 0;
  isServed = false;
  /** The number of the last attempt of the last request. */
  attempt = 1;

  readonly #owner: ConnectionOwner;
  readonly #maker: RequestMaker;
  readonly #address: Address;
  readonly #depth: number;
  readonly #slots: Buffer;
  readonly #kinds: Kind[];
  readonly #keys: Float64Array;
  readonly #dueAt: Float64Array;
  readonly #reader = new ReplyReader();
  readonly #onReply: OnReply = (status, body, isLast) => {
    if (isLast) this.#retire();
    // A node ends a connection that was never used with a 408.
    if (!isLast || this.#unanswered > 0) this.#answered(status, body);
  };
  #oldest = 0;
  #unanswered = 0;
  #socket: Socket | undefined;
  #isConnected = false;
  #isClosed = false;
  /** The node has announced the end of the socket, so that its end is no failure. */
  #isRetired = false;
  /** The end of the last request in the slots, and when it was sent. */
  #end = 0;
  #sentAt = 0;
  /** The state of its next attempt. `due`: it waits for the socket. */
  #retry: 'pausing' | 'due' | undefined;

  constructor(
    index: number,
    address: Address,
    depth: number,
    maker: RequestMaker,
    owner: ConnectionOwner,
  ) {
    this.index = index;
    this.#address = address;
    this.#depth = depth;
    this.#maker = maker;
    this.#owner = owner;
    this.#slots = Buffer.allocUnsafe(depth * maker.sizeMax);
    this.#kinds = new Array<Kind>(depth).fill('put');
    this.#keys = new Float64Array(depth);
    this.#dueAt = new Float64Array(depth);
    this.#connect();
  }

  get unanswered(): number {
    return this.#retry ? 1 : this.#unanswered;
  }

  /** The number of requests that it can take now. */
  get room(): number {
    return this.#isConnected ? this.#depth - this.unanswered : 0;
  }

  /** Sends one request. There must be room. */
  send(kind: Kind, key: number, dueAt: number): void {
    const slot = this.#take(kind, key, dueAt);
    const start = slot * this.#maker.sizeMax;
    this.#socket?.write(this.#slots.subarray(start, this.#fill(slot)));
  }

  /** Sends `count` requests, with as few writes to the socket as possible. There must be room for them. */
  sendMany(kind: Kind, count: number, nextKey: () => number, dueAt: number): void {
    let start = -1;
    let end = -1;
    for (let i = 0; i < count; i++) {
      const slot = this.#take(kind, nextKey(), dueAt);
      const at = slot * this.#maker.sizeMax;
      if (at !== end) {
        if (end > start) this.#socket?.write(this.#slots.subarray(start, end));
        start = at;
      }
      end = this.#fill(slot);
    }
    this.#socket?.write(this.#slots.subarray(start, end));
  }

  /** Sends the last request again after a pause, as the next attempt of its call. The depth must be 1. There is no room meanwhile. */
  repeat(pauseMs: number): void {
    this.#retry = 'pausing';
    setTimeout(() => {
      this.#retry = 'due';
      this.#resend();
    }, pauseMs);
  }

  /** Breaks the connection if its last request was sent before this time and has no response. */
  timeOut(before: number): void {
    if (this.#unanswered > 0 && this.#sentAt < before) this.#socket?.destroy(new Error('timeout'));
  }

  close(): void {
    this.#isClosed = true;
    this.#socket?.destroy();
  }

  #resend(): void {
    if (this.#retry !== 'due' || !this.#isConnected || this.#isClosed) return;
    this.#retry = undefined;
    this.#unanswered++;
    this.#sentAt = performance.now();
    const request = this.#slots.subarray(0, this.#end);
    request.write(`${++this.attempt}`, request.indexOf(ATTEMPT) + ATTEMPT.length);
    this.#maker.signer?.sign(request, true);
    this.#socket?.write(request);
  }

  #take(kind: Kind, key: number, dueAt: number): number {
    if (this.room === 0) throw new Error(`connection ${this.index} has no room for a request`);
    const slot = (this.#oldest + this.#unanswered) % this.#depth;
    this.#kinds[slot] = kind;
    this.#keys[slot] = key;
    this.#dueAt[slot] = dueAt;
    this.#sentAt = performance.now();
    this.attempt = 1;
    this.#unanswered++;
    return slot;
  }

  #fill(slot: number): number {
    const kind = this.#kinds[slot] as Kind;
    const start = slot * this.#maker.sizeMax;
    this.#end = this.#maker[kind](this.#slots, start, this.#keys[slot] as number);
    this.#maker.signer?.sign(this.#slots.subarray(start, this.#end), false);
    return this.#end;
  }

  #answered(status: number, body: Buffer): void {
    if (this.#unanswered === 0) throw new Error(`connection ${this.index}: an answer to nothing`);
    const slot = this.#oldest;
    this.#oldest = (slot + 1) % this.#depth;
    this.#unanswered--;
    const [key, dueAt] = [this.#keys[slot] as number, this.#dueAt[slot] as number];
    this.#owner.answered(this, this.#kinds[slot] as Kind, key, dueAt, status, body);
  }

  #retire(): void {
    this.#isRetired = true;
    this.#isConnected = false;
  }

  #connect(onOpened?: () => void): void {
    this.#isRetired = false;
    const read = (length: number) => {
      this.#reader.read(readBuffer.subarray(0, length), this.#onReply);
      return true;
    };
    const onread = { buffer: readBuffer, callback: read };
    const socket = dial(this.#address, onread);
    this.#socket = socket;
    let reason = 'connection closed';
    socket.once(this.#address.ca === undefined ? 'connect' : 'secureConnect', () => {
      onOpened?.();
      onOpened = undefined;
      this.#isConnected = true;
      this.#resend();
      this.#owner.connected(this);
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      reason = error.code ?? error.message;
    });
    socket.once('close', () => {
      onOpened?.();
      this.#disconnected(reason);
    });
  }

  #disconnected(reason: string): void {
    this.#isConnected = false;
    if (this.#isClosed) return;
    this.#reader.reset();
    if (!this.#isRetired) this.#owner.disconnected(reason);
    while (this.#unanswered > 0) {
      const slot = this.#oldest;
      this.#oldest = (slot + 1) % this.#depth;
      this.#unanswered--;
      this.#owner.lost(this, this.#kinds[slot] as Kind, this.#keys[slot] as number);
    }
    // The new connection writes into the same slots. It waits until the old socket is destroyed, which may still refer to their bytes.
    setTimeout(async () => {
      const onOpened = await this.#owner.openings?.take();
      if (!this.#isClosed) this.#connect(onOpened);
    }, CONNECT_AGAIN_MS);
  }
}

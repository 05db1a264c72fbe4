import type { Connection, ConnectionHandler } from '../base/ports/index.ts';
import type { SimProcess } from './process.ts';
import type { VirtualTime } from './virtual-time.ts';

/**
 * The size of the kernel's buffer on each side, in bytes. `bufferedBytes` of a sender counts only what exceeds it, and a receiver
 * accepts no more than this.
 */
const KERNEL_BUFFER_BYTES = 256 * 1024;

export type CloseReason = 'closed' | 'refused' | 'failed';

/** Data in flight to the other end: bytes, or the end of the stream. */
type Parcel =
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'close'; readonly reason: CloseReason };

/**
 * A connection carries one parcel at a time, so that bursts cause delays. When it has been busy for this long, in milliseconds, its window
 * opens as that of TCP does: the latency of each parcel then counts from when it was sent. Otherwise a latency of 10 ms would limit it to a
 * hundred frames a second, however small they are.
 */
const SLOW_START_MS = 2_000;

interface QueueNode {
  readonly parcel: Parcel;
  readonly at: number;
  next: QueueNode | undefined;
}

/** A queue. A JavaScript array would allocate memory again for each parcel that is added while it is empty. */
class Parcels {
  #first: QueueNode | undefined;
  #last: QueueNode | undefined;

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  /** The time that was given with the first parcel. */
  get firstAt(): number {
    return this.#first?.at ?? 0;
  }

  get firstBytes(): number {
    const parcel = this.#first?.parcel;
    return parcel?.kind === 'bytes' ? parcel.bytes.length : 0;
  }

  push(parcel: Parcel, at = 0): void {
    const place: QueueNode = { parcel, at, next: undefined };
    if (this.#last) this.#last.next = place;
    else this.#first = place;
    this.#last = place;
  }

  shift(): Parcel | undefined {
    const first = this.#first;
    this.#first = first?.next;
    if (!this.#first) this.#last = undefined;
    return first?.parcel;
  }

  clear(): void {
    this.#first = undefined;
    this.#last = undefined;
  }
}

/** The network between the machines. */
export interface Wire {
  readonly time: VirtualTime;
  /** Returns a random latency from one machine to another, in milliseconds. */
  latency(from: string, to: string): number;
  /** The time that every parcel takes at least, from when it was sent, in milliseconds. */
  distance(from: string, to: string): number;
  /** Occupies a link of limited bandwidth, and returns the time at which the bytes have passed it. Returns 0 for other links. */
  transmit(from: string, to: string, bytes: number): number;
  /** Whether data that is sent now arrives. */
  isPassable(from: string, to: string): boolean;
  /** Divides the bytes into the chunks in which they arrive. */
  split(bytes: Uint8Array, from: string, to: string | undefined): readonly Uint8Array[];
  /** Called before bytes are given to their process. */
  onArrival(from: Endpoint, to: Endpoint, bytes: Uint8Array): void;
}

/**
 * One end of a connection. Data arrives in order. While the network is cut, it is not lost but waits, since TCP sends it again. If
 * the receiver does not read, it accepts only as much as the kernel's buffer holds.
 */
export class Endpoint implements Connection {
  readonly machine: string;
  readonly process: SimProcess;
  handler: ConnectionHandler | undefined;
  readonly #wire: Wire;
  #peer: Endpoint | undefined;
  /** `gone` means that the process has exited or its machine has lost power, so that nothing more is reported here. */
  #state: 'open' | 'closed' | 'gone' = 'open';
  readonly #outgoing = new Parcels();
  #outgoingBytes = 0;
  /** Whether a parcel is in flight. The others wait for it. */
  #sending = false;
  /** Since when parcels have followed each other without a break. */
  #busySince: number | undefined;
  #nextArrivalAt = 0;
  readonly #received = new Parcels();
  #receivedBytes = 0;
  #delivering = false;
  #isReading = true;
  // These functions are created once, since each parcel needs both.
  readonly #arrives = () => this.#arrive();
  readonly #takes = () => this.#takeOne();

  constructor(machine: string, process: SimProcess, wire: Wire) {
    this.machine = machine;
    this.process = process;
    this.#wire = wire;
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  get peer(): Endpoint | undefined {
    return this.#peer;
  }

  get bufferedBytes(): number {
    return Math.max(0, this.#outgoingBytes - KERNEL_BUFFER_BYTES);
  }

  send(chunks: readonly Uint8Array[]): void {
    if (this.#state !== 'open') return;
    for (const chunk of chunks) {
      for (const bytes of this.#wire.split(chunk, this.machine, this.#peer?.machine)) {
        this.#outgoing.push({ kind: 'bytes', bytes }, this.#wire.time.now);
        this.#outgoingBytes += bytes.length;
      }
    }
    this.pump(0);
  }

  pause(): void {
    this.#isReading = false;
  }

  resume(): void {
    this.#isReading = true;
    this.#deliver();
  }

  close(): void {
    if (this.#state !== 'open') return;
    this.endLocally('closed', 0);
    this.#sendClose();
  }

  /** Completes the handshake with `peer`. Data that this side sends arrives there from `fromMs` on. */
  join(peer: Endpoint, fromMs: number): void {
    this.#peer = peer;
    this.#nextArrivalAt = fromMs;
    this.pump(0);
  }

  /** Reports the end of the connection to the handler after `delayMs`. */
  endLocally(reason: CloseReason, delayMs: number): void {
    if (this.#state !== 'open') return;
    this.#state = 'closed';
    this.process.schedule('io', delayMs, () => this.handler?.onClose(reason));
  }

  /** The process has exited. Its kernel still sends its data and the end of the stream. */
  abandon(): void {
    const wasOpen = this.#state === 'open';
    this.#state = 'gone';
    if (wasOpen) this.#sendClose();
  }

  /** The machine has lost power. It sends nothing more, not even the end of the stream. Data in flight still arrives. */
  vanish(): void {
    this.#state = 'gone';
    const onTheWire = this.#sending ? this.#outgoing.shift() : undefined;
    this.#outgoing.clear();
    if (onTheWire) this.#outgoing.push(onTheWire);
  }

  /** Sends the next parcel, which arrives after at least `delayMs`. */
  pump(delayMs: number): void {
    const peer = this.#peer;
    if (this.#sending || peer === undefined) return;
    const { time } = this.#wire;
    const busySince = this.#busySince ?? time.now;
    this.#busySince = undefined;
    if (this.#outgoing.isEmpty || peer.#receivedBytes >= KERNEL_BUFFER_BYTES) return;
    if (!this.#wire.isPassable(this.machine, peer.machine)) return;
    this.#busySince = busySince;
    const leftAt = time.now - busySince >= SLOW_START_MS ? this.#outgoing.firstAt : time.now;
    const latency = this.#wire.latency(this.machine, peer.machine);
    this.#sending = true;
    const earliest = this.#outgoing.firstAt + this.#wire.distance(this.machine, peer.machine);
    this.#nextArrivalAt = Math.max(
      this.#nextArrivalAt,
      time.now,
      earliest,
      this.#wire.transmit(this.machine, peer.machine, this.#outgoing.firstBytes),
      leftAt + delayMs + latency,
    );
    time.after(this.#nextArrivalAt - time.now, this.#arrives);
  }

  #arrive(): void {
    const peer = this.#peer as Endpoint;
    this.#sending = false;
    // The network was cut or the machine switched off meanwhile. The parcel is sent again afterwards.
    if (!this.#wire.isPassable(this.machine, peer.machine)) {
      this.#busySince = undefined;
      return;
    }
    const parcel = this.#outgoing.shift();
    if (parcel === undefined) return;
    if (parcel.kind === 'bytes') this.#outgoingBytes -= parcel.bytes.length;
    if (peer.#state === 'open') {
      peer.#received.push(parcel);
      if (parcel.kind === 'bytes') peer.#receivedBytes += parcel.bytes.length;
      if (!peer.#delivering && peer.#isReading) {
        peer.#delivering = true;
        peer.process.runNow('io', peer.#takes);
      }
    } else if (peer.#state === 'gone' && this.#wire.isPassable(peer.machine, this.machine)) {
      // The machine does not know this connection any more and responds with a reset.
      this.endLocally('failed', this.#wire.latency(peer.machine, this.machine));
    }
    this.pump(0);
  }

  /** Gives received data to the process, one parcel at a time. */
  #deliver(): void {
    if (this.#delivering || this.#received.isEmpty) return;
    this.#delivering = true;
    this.process.schedule('io', 0, this.#takes);
  }

  #takeOne(): void {
    this.#delivering = false;
    if (!this.#isReading || this.#state !== 'open') return;
    const parcel = this.#received.shift();
    const peer = this.#peer;
    if (parcel === undefined || peer === undefined) return;
    if (parcel.kind === 'bytes') {
      this.#receivedBytes -= parcel.bytes.length;
      this.#wire.onArrival(peer, this, parcel.bytes);
      if (this.isOpen) this.handler?.onData(parcel.bytes);
      peer.pump(0);
    } else {
      this.#state = 'closed';
      this.handler?.onClose(parcel.reason);
    }
    this.#deliver();
  }

  #sendClose(): void {
    this.#outgoing.push({ kind: 'close', reason: 'closed' }, this.#wire.time.now);
    this.pump(0);
  }
}

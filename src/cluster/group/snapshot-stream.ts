import type { Buggify, Pace } from '../../base/ports/index.ts';
import { type ReplicaView, snapshotBytes } from '../../storage/engine/index.ts';
import { PIECE_BYTES, PIECES_IN_FLIGHT, PIECES_OF_A_TURN } from './snapshot-pieces.ts';

/** For the pace, a slice of deleted keys counts as this many bytes, which take about as long. */
const DELETED_SLICE_BYTES = 256 * 1024;
/** Small records take longer for their size, so that a turn also ends with the piece that reaches this many. */
const KEYS_OF_A_TURN = 400;
/** The number of pieces that are prefetched from the disk at a time. The source reads a little further than they go. */
const FETCHED_PIECES = 16;
const FETCHED_BYTES = (FETCHED_PIECES + 1) * PIECE_BYTES;

export interface StreamOptions {
  readonly pace: Pace;
  readonly buggify: Buggify;
  /** Called with the size of each piece that is produced. */
  readonly onPiece: (bytes: number) => void;
  /** Called once, when the view is closed. */
  readonly onEnd: () => void;
}

/**
 * One snapshot that is being streamed to one follower (E3). The pieces are made from a view of the state when the follower asks for them,
 * so that no file is needed. The stream owns the view, and closes it with the last piece.
 */
export class SnapshotStream {
  readonly #options: StreamOptions;
  #source: { readonly view: ReplicaView; readonly bytes: Generator<Uint8Array, void> } | undefined;
  /** Bytes that the source has yielded and that are not part of a piece yet. */
  #rest: Uint8Array = new Uint8Array(0);
  /** The last key that the source has read. */
  #key: Uint8Array = new Uint8Array(0);
  /** A ring buffer of the most recent pieces, indexed by number. Allocating a buffer for each piece would cause frequent GC pauses. */
  #buffers: Uint8Array[] = [];
  /** The number of pieces that were made, and the size of all of them. */
  #count = 0;
  #bytes = 0;
  #fetchedUntil = 0;
  /** The pieces and keys since the last pause. */
  #unpaced = { pieces: 0, keys: 0 };
  #making: Promise<void> | undefined;
  #isClosed = false;
  #isReadToEnd = false;

  constructor(view: ReplicaView, options: StreamOptions) {
    this.#options = options;
    const onKey = (key: Uint8Array) => {
      this.#key = key;
      this.#unpaced.keys++;
    };
    this.#source = { view, bytes: snapshotBytes(view, onKey) };
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether all pieces were made. */
  get isEnded(): boolean {
    return this.#source === undefined;
  }

  /** Whether the follower has begun to read, and has yet to get the last piece. */
  get isBeingRead(): boolean {
    return this.#count > 0 && !this.#isReadToEnd;
  }

  /** Calls `use` with a piece, which is valid only within that call, or with undefined if it is no longer available. */
  async read(offset: number, use: (bytes: Uint8Array | undefined) => void): Promise<void> {
    const number = offset / PIECE_BYTES;
    if (!Number.isInteger(number) || number >= this.#count + PIECES_IN_FLIGHT)
      return use(undefined);
    while (number >= this.#count && this.#source) {
      this.#making ??= this.#makePiece().finally(() => {
        this.#making = undefined;
      });
      await this.#making;
    }
    // The oldest buffer is being overwritten.
    if (this.#isClosed || number < this.#count - PIECES_IN_FLIGHT) return use(undefined);
    const length = Math.max(0, Math.min(PIECE_BYTES, this.#bytes - offset));
    if (length < PIECE_BYTES) this.#isReadToEnd = true;
    use(length === 0 ? new Uint8Array(0) : this.#bufferOf(number).subarray(0, length));
  }

  close(): void {
    this.#isClosed = true;
    this.#buffers = [];
    this.#end();
  }

  #bufferOf(number: number): Uint8Array {
    const slot = number % (PIECES_IN_FLIGHT + 1);
    this.#buffers[slot] ??= new Uint8Array(PIECE_BYTES);
    return this.#buffers[slot];
  }

  async #makePiece(): Promise<void> {
    const { pace, buggify, onPiece } = this.#options;
    const isDue = this.#count >= this.#fetchedUntil;
    const fetching = isDue ? this.#source?.view.prefetch(this.#key, FETCHED_BYTES) : undefined;
    if (fetching) this.#fetchedUntil = this.#count + FETCHED_PIECES;
    const { pieces, keys } = this.#unpaced;
    if (pieces >= PIECES_OF_A_TURN || keys >= KEYS_OF_A_TURN) {
      this.#unpaced = { pieces: 0, keys: 0 };
      await pace(pieces * PIECE_BYTES);
    }
    if (fetching) await fetching;
    if (this.#isClosed) return;
    const piece = this.#bufferOf(this.#count);
    let length = 0;
    while (length < PIECE_BYTES) {
      if (this.#rest.length === 0) {
        const next = this.#source?.bytes.next();
        if (!next || next.done) break;
        this.#rest = next.value;
        if (next.value.length === 0) await pace(DELETED_SLICE_BYTES);
        if (this.#isClosed) return;
      }
      const taken = this.#rest.subarray(0, PIECE_BYTES - length);
      piece.set(taken, length);
      length += taken.length;
      this.#rest = this.#rest.subarray(taken.length);
    }
    if (this.#count === 0 && buggify('group: a wrong bit in a snapshot')) {
      piece[length >> 1] = (piece[length >> 1] as number) ^ 1;
    }
    this.#count++;
    this.#unpaced.pieces++;
    this.#bytes += length;
    onPiece(length);
    if (length < PIECE_BYTES) this.#end();
  }

  #end(): void {
    const source = this.#source;
    if (!source) return;
    this.#source = undefined;
    source.bytes.return();
    source.view.close();
    this.#options.onEnd();
  }
}

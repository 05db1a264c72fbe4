import { crc32c } from '../../../base/bytes/index.ts';
import { afterVarint, damaged, varintAt } from '../compact-format.ts';

/** The names of one map: for each of them, where it begins and where it ends in the bytes of the layout. */
export type Shape = readonly number[];

let layouts = 0;

/** The names of an item (format.ts). Items can share one layout. A shape is only parsed when it is needed. */
export class Layout {
  readonly bytes: Uint8Array;
  /** Identifies this object for those that outlive it, since its bytes may be a view into a larger buffer (E8). It is never 0. */
  readonly serial = ++layouts;
  /** Where the shapes that were passed so far begin, and where the last of them ends. */
  readonly #starts = [0];
  readonly #shapes: (Shape | undefined)[] = [];
  #checksum: number | undefined;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get checksum(): number {
    this.#checksum ??= crc32c(this.bytes);
    return this.#checksum;
  }

  /** Returns a layout that keeps no larger buffer alive (E8). */
  detached(): Layout {
    const { bytes } = this;
    return bytes.length === bytes.buffer.byteLength ? this : new Layout(new Uint8Array(bytes));
  }

  /** Throws if there is no such shape. */
  shape(position: number): Shape {
    return this.#shapes[position] ?? this.#parse(position);
  }

  /** The bytes of the shape with its length, as a view. */
  bytesOf(position: number): Uint8Array {
    return this.bytes.subarray(this.startOf(position), this.startOf(position + 1));
  }

  /** Where the shape begins, with its length. Unlike `shape`, this parses no names. */
  startOf(position: number): number {
    const { bytes } = this;
    const starts = this.#starts;
    while (starts.length <= position) {
      const start = starts[starts.length - 1] as number;
      const end = afterVarint(bytes, start) + varintAt(bytes, start);
      if (end > bytes.length) throw damaged(start);
      starts.push(end);
    }
    return starts[position] as number;
  }

  #parse(position: number): Shape {
    const { bytes } = this;
    const end = this.startOf(position + 1);
    const shape: number[] = [];
    for (let at = afterVarint(bytes, this.startOf(position)); at < end; ) {
      const start = afterVarint(bytes, at);
      at = start + varintAt(bytes, at);
      if (at > end) throw damaged(start);
      shape.push(start, at);
    }
    while (this.#shapes.length < position) this.#shapes.push(undefined);
    this.#shapes[position] = shape;
    return shape;
  }
}

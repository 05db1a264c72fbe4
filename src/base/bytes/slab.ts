/** The maximum length of an array that is cut from a slab, in bytes. */
export const SMALL_BYTES_MAX = 2048;
/** V8 keeps an array of up to this many bytes in its own heap, where it needs no buffer. */
export const IN_HEAP_BYTES_MAX = 64;
const SLAB_BYTES = 64 * 1024;
/** Up to this length, in bytes, a loop is faster than a view and a call. */
const LOOP_BYTES_MAX = 64;

let slab = new ArrayBuffer(SLAB_BYTES);
let used = 0;

/**
 * Returns a new array of zeros. Small arrays share the buffer of a slab. A buffer for each would cost about a microsecond for its
 * allocation and for garbage collection. A slab is kept until its last array is released. Therefore, this is meant for data that is
 * created in large numbers and released at about the same time, such as entries, messages and responses. Code that keeps such an
 * array for longer needs {@link ownedBytes}.
 */
export function allocateBytes(length: number): Uint8Array {
  if (length > SMALL_BYTES_MAX) return new Uint8Array(length);
  const bytes = room(length);
  used += length;
  return bytes;
}

/** Like {@link allocateBytes}, but an array that is short enough for V8's own heap is made there. Most keys of indexes are longer. */
export function allocateKey(length: number): Uint8Array {
  return length > IN_HEAP_BYTES_MAX ? allocateBytes(length) : new Uint8Array(length);
}

/** Lets `write` fill a new array and returns it with the length that `write` returns. `lengthMax` must not exceed SMALL_BYTES_MAX. */
export function writeBytes(lengthMax: number, write: (target: Uint8Array) => number): Uint8Array {
  const target = room(lengthMax);
  const length = write(target);
  used += length;
  return target.subarray(0, length);
}

function room(length: number): Uint8Array {
  if (used + length > SLAB_BYTES) {
    slab = new ArrayBuffer(SLAB_BYTES);
    used = 0;
  }
  return new Uint8Array(slab, used, length);
}

/** Returns a copy of `bytes[start, end)`, allocated like {@link allocateBytes}. */
export function copyBytes(bytes: Uint8Array, start = 0, end = bytes.length): Uint8Array {
  const length = end - start;
  const copy = allocateBytes(length);
  if (length > LOOP_BYTES_MAX) {
    copy.set(length === bytes.length ? bytes : bytes.subarray(start, end));
  } else for (let i = 0; i < length; i++) copy[i] = bytes[start + i] as number;
  return copy;
}

/**
 * Returns the same bytes in an array that keeps no larger buffer alive, for data that may outlive its neighbours (E8). Asking a short array
 * for its buffer would move it out of V8's heap, which costs more than the copy.
 */
export function ownedBytes(bytes: Uint8Array): Uint8Array {
  const isWhole = bytes.length > IN_HEAP_BYTES_MAX && bytes.length === bytes.buffer.byteLength;
  return isWhole ? bytes : new Uint8Array(bytes);
}

/**
 * Joins the pieces of a request as they arrive. They are copied into one buffer that grows by
 * doubling. A list of pieces could take a hundred times their bytes if each had only one, and a
 * slice would keep a whole chunk of the socket in memory (E8).
 */
export class Collector {
  #buffer = Buffer.alloc(0);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  append(bytes: Uint8Array): void {
    const length = this.#length + bytes.length;
    if (length > this.#buffer.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(length, 2 * this.#buffer.length));
      this.#buffer.copy(larger, 0, 0, this.#length);
      this.#buffer = larger;
    }
    this.#buffer.set(bytes, this.#length);
    this.#length = length;
  }

  /** Returns everything so far. The caller may keep the bytes if it appends nothing more. */
  bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }
}

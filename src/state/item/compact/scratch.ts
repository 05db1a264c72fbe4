const KEPT_BYTES_MAX = 2 * 1024 * 1024;

/** A scratch buffer that successive conversions reuse. The memory of an unusually large conversion is released at the next. */
export class Scratch {
  bytes = new Uint8Array(4096);
  view = new DataView(this.bytes.buffer);

  /** Makes room for `length` bytes. Returns true if what was written before is lost. */
  reserve(length: number): boolean {
    const has = this.bytes.length;
    if (has >= length && (has <= KEPT_BYTES_MAX || length > has / 4)) return false;
    this.bytes = new Uint8Array(length + (length >> 1));
    this.view = new DataView(this.bytes.buffer);
    return true;
  }
}

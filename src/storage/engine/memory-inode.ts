/** The number of bytes that a disk writes completely or not at all. */
export const SECTOR_BYTES = 512;

/** The content of a file, as readers see it and as it is on the medium. */
export class Inode {
  cached = new Uint8Array(0);
  /** What is on the medium, if that may differ from `cached`. Most files are durable, and are in memory only once. */
  #stable: Uint8Array<ArrayBuffer> | undefined;
  #dirty = new Set<number>();

  write(position: number, bytes: Uint8Array): void {
    this.#diverge();
    this.cached = writeAt(this.cached, position, bytes);
    const end = Math.ceil((position + bytes.length) / SECTOR_BYTES);
    for (let s = Math.floor(position / SECTOR_BYTES); s < end; s++) this.#dirty.add(s);
  }

  writeDurably(position: number, bytes: Uint8Array): void {
    this.cached = writeAt(this.cached, position, bytes);
    this.sync();
  }

  sync(): void {
    this.#stable = undefined;
    if (this.#dirty.size > 0) this.#dirty.clear();
  }

  #diverge(): Uint8Array<ArrayBuffer> {
    this.#stable ??= this.cached.slice();
    return this.#stable;
  }

  /** Returns a copy in which everything that readers see is durable. */
  copy(): Inode {
    const copy = new Inode();
    copy.cached = this.cached.slice();
    return copy;
  }

  truncate(length: number): void {
    this.#diverge();
    this.cached = resized(this.cached, length);
  }

  landCached(position: number, bytes: Uint8Array, sector: number): void {
    const { at, part } = sectorPart(position, bytes, sector);
    this.write(at, part);
  }

  /** A crash must follow. */
  landStable(position: number, bytes: Uint8Array, sector: number): void {
    const { at, part } = sectorPart(position, bytes, sector);
    this.#stable = writeAt(this.#diverge(), at, part);
  }

  crash(keep: () => boolean): void {
    let stable = this.#stable;
    if (!stable) return;
    for (const sector of this.#dirty) {
      if (!keep()) continue;
      const start = sector * SECTOR_BYTES;
      const part = this.cached.subarray(start, start + SECTOR_BYTES);
      if (part.length > 0) stable = writeAt(stable, start, part);
    }
    this.cached = stable;
    this.sync();
  }

  flip(offset: number, mask: number): void {
    for (const bytes of [this.cached, this.#stable]) {
      if (bytes && offset < bytes.length) bytes[offset] = (bytes[offset] as number) ^ mask;
    }
  }

  zero(start: number): void {
    for (const bytes of [this.cached, this.#stable]) bytes?.fill(0, start, start + SECTOR_BYTES);
  }

  cut(length: number): void {
    this.cached = resized(this.cached, Math.min(length, this.cached.length));
    this.#stable &&= resized(this.#stable, Math.min(length, this.#stable.length));
  }
}

function sectorPart(position: number, bytes: Uint8Array, sector: number) {
  const start = Math.max(position, sector * SECTOR_BYTES);
  const end = Math.min(position + bytes.length, (sector + 1) * SECTOR_BYTES);
  return { at: start, part: bytes.subarray(start - position, end - position) };
}

function writeAt(target: Uint8Array, position: number, bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const end = position + bytes.length;
  const result = end > target.length ? resized(target, end) : (target as Uint8Array<ArrayBuffer>);
  result.set(bytes, position);
  return result;
}

/** Grows the buffer by doubling it, so that writing a file piece by piece takes linear and not quadratic time. */
function resized(bytes: Uint8Array, length: number): Uint8Array<ArrayBuffer> {
  const { buffer } = bytes;
  if (length >= bytes.length && length <= buffer.byteLength && buffer instanceof ArrayBuffer) {
    return new Uint8Array(buffer, 0, length);
  }
  const grown = new ArrayBuffer(
    length > bytes.length ? Math.max(length, 2 * bytes.length) : length,
  );
  const result = new Uint8Array(grown, 0, length);
  result.set(bytes.subarray(0, length));
  return result;
}

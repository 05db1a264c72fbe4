import type { CompactItem } from './compact/compact-item.ts';
import type { PathNode } from './compact/path-node.ts';
import { Scratch } from './compact/scratch.ts';
import { jsonBytesMax, unpackInto, unpackPathsInto } from './compact/unpack.ts';
import { type Chunk, COMMA, chunkOf, JsonList } from './json-list.ts';

/** The minimum capacity of a chunk. Most pages fit, and the buffer stays in the processor's cache. */
const CHUNK_BYTES = 256 * 1024;

// The length of a page is only known at its end. All writers therefore share one buffer, from which each chunk is copied once.
const scratch = new Scratch();
let owner: JsonListWriter | undefined;

/** Writes the JSON of items into a list. It keeps no reference to what it is given. Writers may be interleaved, and may be abandoned. */
export class JsonListWriter {
  readonly #chunks: Chunk[] = [];
  /** The values in the shared buffer, and where they end. */
  #lengths: number[] = [];
  #end = 0;

  /** Adds an item, or its parts at some paths. Returns the length of their JSON. */
  addCompact(item: CompactItem, paths: PathNode | undefined): number {
    const at = this.#reserve(jsonBytesMax(item));
    return this.#endValue(
      paths ? unpackPathsInto(item, paths, scratch, at) : unpackInto(item, scratch, at),
    );
  }

  addJson(json: Uint8Array): void {
    const at = this.#reserve(json.length + 1);
    scratch.bytes.set(json, at);
    this.#endValue(at + json.length);
  }

  finish(): JsonList {
    this.#endChunk();
    return new JsonList(this.#chunks);
  }

  #reserve(length: number): number {
    if (owner !== this || this.#end + length > scratch.bytes.length) {
      if (owner) owner.#endChunk();
      owner = this;
      scratch.reserve(Math.max(CHUNK_BYTES, length));
    }
    return this.#end;
  }

  #endValue(end: number): number {
    const length = end - this.#end;
    this.#lengths.push(length);
    scratch.bytes[end] = COMMA;
    this.#end = end + 1;
    return length;
  }

  #endChunk(): void {
    if (owner === this) owner = undefined;
    if (this.#end === 0) return;
    this.#chunks.push(chunkOf(scratch.bytes.subarray(0, this.#end), this.#lengths));
    this.#lengths = [];
    this.#end = 0;
  }
}

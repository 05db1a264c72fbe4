import type { BackupStore, BucketObject, FileCodec } from '../../base/ports/index.ts';
import { StoreError } from '../../base/ports/index.ts';

/** A store in memory, for clusters that have no directory and for the simulator. */
export class MemoryStore implements BackupStore {
  readonly location = 'memory';
  readonly codec: FileCodec;
  readonly files = new Map<string, Uint8Array>();
  readonly #versions = new WeakMap<Uint8Array, string>();
  #writes = 0;

  constructor(codec: FileCodec) {
    this.codec = codec;
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    const copy = Uint8Array.from(bytes);
    this.files.set(name, copy);
    this.#versions.set(copy, `${++this.#writes}`);
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    return this.files.get(name);
  }

  async delete(name: string): Promise<void> {
    this.files.delete(name);
  }

  async *objects(prefix: string): AsyncIterable<BucketObject> {
    yield* [...this.files].flatMap(([key, bytes]) =>
      key.startsWith(prefix)
        ? { key, bytes: bytes.length, version: this.#versions.get(bytes) ?? '' }
        : [],
    );
  }

  async read({ key, version }: BucketObject, offset: number, length: number): Promise<Uint8Array> {
    const bytes = this.files.get(key);
    if (bytes && (this.#versions.get(bytes) ?? '') === version)
      return bytes.subarray(offset, offset + length);
    throw new StoreError(`${key} has changed`, 'changed');
  }

  async *list(folder: string): AsyncIterable<string> {
    const inside = [...this.files.keys()].filter((name) => name.startsWith(`${folder}/`));
    yield* new Set(inside.map((name) => name.slice(folder.length + 1).split('/', 1)[0] as string));
  }
}

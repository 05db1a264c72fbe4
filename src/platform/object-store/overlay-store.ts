import type { BackupStore, BucketObject, FileCodec } from '../../base/ports/index.ts';

/** The calls of a store that change nothing. */
type Readable = Omit<BackupStore, 'put' | 'delete'>;

/** An overlay over a store that must not be modified. Writes go to a second store, and only its files can be deleted. */
export class OverlayStore implements BackupStore {
  readonly location: string;
  readonly codec: FileCodec;
  readonly #lower: Readable;
  readonly #upper: BackupStore;

  constructor(lower: Readable, upper: BackupStore) {
    this.location = lower.location;
    this.codec = lower.codec;
    this.#lower = lower;
    this.#upper = upper;
  }

  put(name: string, bytes: Uint8Array): Promise<void> {
    return this.#upper.put(name, bytes);
  }

  delete(name: string): Promise<void> {
    return this.#upper.delete(name);
  }

  async get(name: string, bytesMax: number): Promise<Uint8Array | undefined> {
    return (await this.#upper.get(name, bytesMax)) ?? this.#lower.get(name, bytesMax);
  }

  async *list(folder: string): AsyncIterable<string> {
    const written = new Set(await Array.fromAsync(this.#upper.list(folder)));
    yield* written;
    for await (const name of this.#lower.list(folder)) if (!written.has(name)) yield name;
  }

  async *objects(prefix: string): AsyncIterable<BucketObject> {
    const written = new Set<string>();
    for await (const object of this.#upper.objects(prefix)) {
      written.add(object.key);
      yield object;
    }
    for await (const object of this.#lower.objects(prefix))
      if (!written.has(object.key)) yield object;
  }

  async read(object: BucketObject, offset: number, length: number): Promise<Uint8Array> {
    const isWritten = (await this.#upper.get(object.key, 0)) !== undefined;
    return (isWritten ? this.#upper : this.#lower).read(object, offset, length);
  }
}

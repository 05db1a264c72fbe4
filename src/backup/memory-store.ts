import type { BackupStore, FileCodec } from '../ports/index.ts';

/** A store in memory, for clusters that have no directory and for the simulator. */
export class MemoryStore implements BackupStore {
  readonly location = 'memory';
  readonly codec: FileCodec;
  readonly files = new Map<string, Uint8Array>();

  constructor(codec: FileCodec) {
    this.codec = codec;
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    this.files.set(name, Uint8Array.from(bytes));
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    return this.files.get(name);
  }

  async delete(name: string): Promise<void> {
    this.files.delete(name);
  }

  async *list(folder: string): AsyncIterable<string> {
    const inside = [...this.files.keys()].filter((name) => name.startsWith(`${folder}/`));
    yield* new Set(inside.map((name) => name.slice(folder.length + 1).split('/', 1)[0] as string));
  }
}

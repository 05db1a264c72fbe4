import { type Engine, MemoryDisk, MemoryEngine } from '../../storage/engine/index.ts';

/** The data of a node without a directory. A node that is started on it again finds what the last one has left. */
export class MemoryStorage {
  readonly disk = new MemoryDisk();
  #engine = new MemoryEngine();

  openEngine(): Engine {
    this.#engine = this.#engine.copy();
    return this.#engine;
  }
}

import { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { DROPPED_KEY } from '../keys.ts';

/** Only `nodes forget` can bring back a map that has a dropped table, and such a map is not older than this many deletions. */
const DROPPED_MAX = 1_000;

/** The ids of the tables that a group has dropped last. Its replicas may still be deleting their records, so that it takes no shard of them (K7). */
export class DroppedTables {
  /** Oldest first. */
  #ids: number[] = [];

  get ids(): readonly number[] {
    return this.#ids;
  }

  has(table: number): boolean {
    return this.#ids.includes(table);
  }

  restore(state: Reader): void {
    this.#ids = [];
    const reader = new ByteReader(state.get(DROPPED_KEY) ?? new Uint8Array(0));
    while (reader.remaining > 0) this.#ids.push(reader.varint());
  }

  add(table: number): Write {
    if (this.#ids.push(table) > DROPPED_MAX) this.#ids.shift();
    const writer = new ByteWriter(64);
    for (const id of this.#ids) writer.varint(id);
    return { key: DROPPED_KEY, value: writer.take() };
  }
}

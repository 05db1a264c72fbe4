import { ByteReader, equalBytes, toLatin1 } from '../../base/bytes/index.ts';
import type { Range, Reader, Write } from '../../storage/engine/index.ts';
import { SESSION_TIME_KEY } from './keys.ts';

/** A record in memory. `version` is another object after each change. */
export interface CachedRecord {
  readonly key: Uint8Array;
  readonly version: object;
  encode(): Uint8Array;
}

/** Two values that no stored session time has. */
const [NEVER_FLUSHED, RESTORED] = [-1, -2];

/**
 * Finds the writes that bring a range of the state up to date with records in memory. Responses and locks may hold large items, so that
 * reading the stored ones for a comparison would take too long for one turn (E9).
 *
 * The caller may drop the writes without notice. But whenever it keeps them, it also stores the session time. A version is therefore
 * stored if the stored time has changed since the version was first among the writes.
 */
export class CachedRecords {
  readonly #range: Range;
  /** The session time that was stored when each version was first among the writes. */
  readonly #offeredAt = new WeakMap<object, number>();

  constructor(range: Range) {
    this.#range = range;
  }

  /** Notes that a version was read from the state. */
  restored(version: object): void {
    this.#offeredAt.set(version, RESTORED);
  }

  /** `time` is the present session time. */
  writes(persisted: Reader, time: number, records: Iterable<CachedRecord>): Write[] {
    const storedKeys = new Map<string, Uint8Array>();
    const cursor = persisted.range({ ...this.#range, keysOnly: true });
    for (let pair = cursor.next(); pair; pair = cursor.next())
      storedKeys.set(toLatin1(pair.key), pair.key);
    cursor.close();
    const stored = persisted.get(SESSION_TIME_KEY);
    const storedTime = stored ? new ByteReader(stored).u64() : NEVER_FLUSHED;
    const writes: Write[] = [];
    for (const { key, version, encode } of records) {
      const offeredAt = this.#offeredAt.get(version);
      if (offeredAt === undefined) this.#offeredAt.set(version, storedTime);
      const mayBeStored = storedKeys.delete(toLatin1(key)) && offeredAt !== undefined;
      if (mayBeStored && offeredAt !== storedTime) continue;
      const value = encode();
      // A flush in the same millisecond as the one before has left the stored time as it was.
      const old = mayBeStored && storedTime === time ? persisted.get(key) : undefined;
      if (!old || !equalBytes(old, value)) writes.push({ key, value });
    }
    for (const key of storedKeys.values()) writes.push({ key, value: undefined });
    return writes;
  }
}

import { checksum } from './checksum.ts';
import type { ThreadDatabase } from './thread-database.ts';

/*
 * LMDB has no checksums. Therefore, each record has a checksum of its key and value, which is checked when it is read. Records can
 * also vanish, if a page of the tree is damaged or the disk returns an old version of a page. To find this, there is a digest for
 * all records whose keys have the same first ten bytes (space u32, kind u8, table u32, first byte of the hash). It has their number
 * and the sum of their checksums, and changes in the same transaction as the records. The scrub compares the records with it,
 * and so do reads that copy a whole range (range-check.ts).
 *
 *     key: up to ten bytes     number, f64 · sum of the checksums modulo 2^48, f64 · checksum of this record, u32
 */
export interface Digest {
  readonly prefix: Uint8Array;
  count: number;
  sum: number;
}

type Database = Pick<ThreadDatabase, 'getBinaryFast' | 'getKeys' | 'put' | 'remove'>;
/** `isOneRecord`: the record fails its checksum, which says nothing about the others. */
export type OnDamage = (key: Uint8Array, reason: string, isOneRecord?: boolean) => void;

const PREFIX_BYTES = 10;
const MODULUS = 2 ** 48;
const DIGEST_BYTES = 20;

/** The digests that are stored in a database. */
export class Digests {
  readonly #database: Database;
  readonly #onDamage: OnDamage;
  /** The digest that the transaction is changing. */
  #changing: Digest | undefined;

  constructor(database: Database, onDamage: OnDamage) {
    this.#database = database;
    this.#onDamage = onDamage;
  }

  /** Reads the digest that covers a key. If it is damaged, this is reported, and the result is undefined. */
  stored(key: Uint8Array): Digest | undefined {
    const digest = emptyDigest(key);
    const bytes = this.#database.getBinaryFast(digest.prefix);
    if (!bytes) return digest;
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    if (
      bytes.length === DIGEST_BYTES &&
      view.getUint32(16) === checksumOfDigest(digest.prefix, bytes)
    ) {
      return { prefix: digest.prefix, count: view.getFloat64(0), sum: view.getFloat64(8) };
    }
    this.#onDamage(digest.prefix, 'the digest of these records fails its checksum');
    return undefined;
  }

  /** Must be called at the end of the transaction. */
  flush(): void {
    if (!this.#changing) return;
    const { prefix, count, sum } = this.#changing;
    if (count === 0 && sum === 0) {
      this.#database.remove(prefix);
    } else {
      const bytes = new Uint8Array(DIGEST_BYTES);
      const view = new DataView(bytes.buffer);
      view.setFloat64(0, count);
      view.setFloat64(8, sum);
      view.setUint32(16, checksumOfDigest(prefix, bytes));
      this.#database.put(prefix, bytes);
    }
    this.#changing = undefined;
  }

  /** Reports damage unless the records that were found are those of the stored digest. */
  compare({ prefix, count, sum }: Digest): void {
    const expected = this.stored(prefix);
    if (!expected) return;
    if (expected.count !== count) {
      this.#onDamage(prefix, `${count} of ${expected.count} records are there`);
    } else if (expected.sum !== sum) {
      this.#onDamage(prefix, `the ${count} records are not those that were written`);
    }
  }

  /** The prefix of the first digest from `start` on. */
  #first(start: Uint8Array): Uint8Array | undefined {
    for (const key of this.#database.getKeys({ start, limit: 1 })) return Uint8Array.from(key);
    return undefined;
  }

  /**
   * Compares the digests up to `bound`, or all that are left, for a reader that has come so far. It has `found` the records of one of them,
   * and none of the others. Without `found`, it began at `from`.
   */
  compareBelow(bound: Uint8Array | undefined, from: Uint8Array, found?: Digest): void {
    const after = (prefix: Uint8Array) => this.#first(Uint8Array.of(...prefix, 0));
    if (found) this.compare(found);
    for (let next = found ? after(found.prefix) : this.#first(from); next; next = after(next)) {
      if (bound && Buffer.compare(next, bound) >= 0) return;
      this.compare(emptyDigest(next));
    }
  }

  /** Updates the digest when the checksum of a record changes. Must be called within the transaction and in the order of the keys. */
  count(key: Uint8Array, old: number | undefined, now: number | undefined): void {
    if (!this.#changing || !covers(this.#changing, key)) {
      this.flush();
      this.#changing = this.stored(key) ?? emptyDigest(key);
    }
    changeDigest(this.#changing, old, now);
  }

  /** Must be called if the transaction was aborted. */
  forget(): void {
    this.#changing = undefined;
  }
}

function checksumOfDigest(prefix: Uint8Array, bytes: Uint8Array): number {
  return checksum(checksum(0, prefix, 0, prefix.length), bytes, 0, 16);
}

/** A digest of no records, for the prefix of this key. */
export function emptyDigest(key: Uint8Array): Digest {
  return { prefix: Uint8Array.from(key.subarray(0, PREFIX_BYTES)), count: 0, sum: 0 };
}

export function covers({ prefix }: Digest, key: Uint8Array): boolean {
  if (Math.min(PREFIX_BYTES, key.length) !== prefix.length) return false;
  for (let i = prefix.length - 1; i >= 0; i--) if (key[i] !== prefix[i]) return false;
  return true;
}

/** Replaces the checksum of one record. Undefined: there was or is no record. */
export function changeDigest(
  digest: Digest,
  old: number | undefined,
  now: number | undefined,
): void {
  digest.count += (now === undefined ? 0 : 1) - (old === undefined ? 0 : 1);
  digest.sum = (digest.sum + MODULUS + (now ?? 0) - (old ?? 0)) % MODULUS;
}

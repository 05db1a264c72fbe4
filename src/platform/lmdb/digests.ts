import type { checksum } from './checksum.ts';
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

export type Digests = ReturnType<typeof openDigests>;

/** This runs in the writer thread, so that it must not refer to anything outside. */
export function openDigests(
  database: Pick<ThreadDatabase, 'getBinaryFast' | 'getKeys' | 'put' | 'remove'>,
  checksumOf: typeof checksum,
  onDamage: (key: Uint8Array, reason: string) => void,
) {
  const PREFIX_BYTES = 10;
  const MODULUS = 2 ** 48;
  const DIGEST_BYTES = 20;

  /** The digest that the transaction is changing. */
  let changing: Digest | undefined;

  const checksumOfDigest = (prefix: Uint8Array, bytes: Uint8Array) =>
    checksumOf(checksumOf(0, prefix, 0, prefix.length), bytes, 0, 16);

  /** A digest of no records, for the prefix of this key. */
  const empty = (key: Uint8Array): Digest => ({
    prefix: Uint8Array.from(key.subarray(0, PREFIX_BYTES)),
    count: 0,
    sum: 0,
  });

  const covers = ({ prefix }: Digest, key: Uint8Array): boolean => {
    if (Math.min(PREFIX_BYTES, key.length) !== prefix.length) return false;
    for (let i = prefix.length - 1; i >= 0; i--) if (key[i] !== prefix[i]) return false;
    return true;
  };

  /** Replaces the checksum of one record. Undefined: there was or is no record. */
  const change = (digest: Digest, old: number | undefined, now: number | undefined): void => {
    digest.count += (now === undefined ? 0 : 1) - (old === undefined ? 0 : 1);
    digest.sum = (digest.sum + MODULUS + (now ?? 0) - (old ?? 0)) % MODULUS;
  };

  /** Reads the digest that covers a key. If it is damaged, this is reported, and the result is undefined. */
  const stored = (key: Uint8Array): Digest | undefined => {
    const digest = empty(key);
    const bytes = database.getBinaryFast(digest.prefix);
    if (!bytes) return digest;
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    if (
      bytes.length === DIGEST_BYTES &&
      view.getUint32(16) === checksumOfDigest(digest.prefix, bytes)
    ) {
      return { prefix: digest.prefix, count: view.getFloat64(0), sum: view.getFloat64(8) };
    }
    onDamage(digest.prefix, 'the digest of these records fails its checksum');
    return undefined;
  };

  /** Must be called at the end of the transaction. */
  const flush = (): void => {
    if (!changing) return;
    const { prefix, count, sum } = changing;
    if (count === 0 && sum === 0) {
      database.remove(prefix);
    } else {
      const bytes = new Uint8Array(DIGEST_BYTES);
      const view = new DataView(bytes.buffer);
      view.setFloat64(0, count);
      view.setFloat64(8, sum);
      view.setUint32(16, checksumOfDigest(prefix, bytes));
      database.put(prefix, bytes);
    }
    changing = undefined;
  };

  /** Reports damage unless the records that were found are those of the stored digest. */
  const compare = ({ prefix, count, sum }: Digest): void => {
    const expected = stored(prefix);
    if (!expected) return;
    if (expected.count !== count) {
      onDamage(prefix, `${count} of ${expected.count} records are there`);
    } else if (expected.sum !== sum) {
      onDamage(prefix, `the ${count} records are not those that were written`);
    }
  };

  /** The prefix of the first digest from `start` on. */
  const first = (start: Uint8Array): Uint8Array | undefined => {
    for (const key of database.getKeys({ start, limit: 1 })) return Uint8Array.from(key);
    return undefined;
  };

  /**
   * Compares the digests up to `bound`, or all that are left, for a reader that has come so far. It has `found` the records of one of them,
   * and none of the others. Without `found`, it began at `from`.
   */
  const compareBelow = (bound: Uint8Array | undefined, from: Uint8Array, found?: Digest): void => {
    const after = (prefix: Uint8Array) => first(Uint8Array.of(...prefix, 0));
    if (found) compare(found);
    for (let next = found ? after(found.prefix) : first(from); next; next = after(next)) {
      if (bound && Buffer.compare(next, bound) >= 0) return;
      compare(empty(next));
    }
  };

  return {
    empty,
    covers,
    change,
    compareBelow,
    flush,
    /** Updates the digest when the checksum of a record changes. Must be called within the transaction and in the order of the keys. */
    count: (key: Uint8Array, old: number | undefined, now: number | undefined): void => {
      if (!changing || !covers(changing, key)) {
        flush();
        changing = stored(key) ?? empty(key);
      }
      change(changing, old, now);
    },
    /** Must be called if the transaction was aborted. */
    forget: (): void => {
      changing = undefined;
    },
  };
}

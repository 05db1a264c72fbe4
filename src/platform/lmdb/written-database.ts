import {
  closeSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';
import { ByteWriter } from '../../base/bytes/index.ts';
import {
  type Deleted,
  PACKED_DELETE,
  PACKED_HEADER_BYTES,
  PACKED_ROOM_BYTES,
  type Span,
  type WantedRange,
} from '../../storage/engine/index.ts';
import { checksum } from './checksum.ts';
import { Digests, type OnDamage } from './digests.ts';
import { DirectFile } from './direct-file.ts';
import {
  decodeStub,
  encodeStub,
  FRAGMENT_BYTES,
  fragmentKey,
  hasFragments,
  type Stub,
} from './fragments.ts';
import { insertNew, type NewRecord } from './new-records.ts';
import { CHECKSUM_BYTES, DATA_FILE, DIGESTS, RECORDS } from './options.ts';
import { type FileHead, head, META_BYTES, PAGE_BYTES } from './page-format.ts';
import { Scrubber, type ScrubStep } from './scrubber.ts';
import type { ThreadDatabase } from './thread-database.ts';

/** LMDB writes the meta page of a commit with O_DSYNC. On macOS, this leaves the data in the memory of the drive. */
const SYNCS = process.platform === 'darwin';
const APPEND = { append: true } as const;

/** The environment as the writer thread has it. It changes the records together with their checksums and digests. */
export class WrittenDatabase {
  /** Called with each key that a transaction changes. The key is valid only during the call. */
  onChange: ((key: Uint8Array) => void) | undefined;
  readonly #root: ThreadDatabase;
  readonly #records: ThreadDatabase;
  readonly #digests: Digests;
  readonly #fd: number;
  readonly #direct: DirectFile;
  readonly #scrubber: Scrubber;
  readonly #onDamage: OnDamage;
  readonly #metas = Buffer.alloc(PAGE_BYTES + META_BYTES);
  /**
   * The writes of a stored commit. The buffer is reused, since a new one would outlive the young generation. This thread allocates so
   * little else that V8 would collect such buffers only when they add up to 64 MiB, which can take an hour.
   */
  readonly #stored = new ByteWriter();
  readonly #fragment = Buffer.alloc(FRAGMENT_BYTES + CHECKSUM_BYTES);

  /** See `ScrubberOptions` for `isAwaited`. */
  constructor(
    root: ThreadDatabase,
    directory: string,
    onDamage: OnDamage,
    isAwaited: () => boolean,
  ) {
    const path = join(directory, DATA_FILE);
    this.#root = root;
    this.#records = root.openDB(RECORDS);
    this.#digests = new Digests(root.openDB(DIGESTS), onDamage);
    this.#fd = openSync(path, 'r+');
    this.#direct = new DirectFile(path);
    this.#scrubber = new Scrubber({
      file: this.#direct,
      digests: this.#digests,
      onDamage,
      isAwaited,
    });
    this.#onDamage = onDamage;
  }

  /** Runs a transaction. It is durable when this returns. If this throws, it had no effect at all. */
  transaction(write: () => void): void {
    try {
      this.#root.transactionSync(() => {
        write();
        this.#digests.flush();
      });
      this.#scrubber.end(true);
      if (SYNCS) fsyncSync(this.#fd);
      this.#extend();
    } catch (error) {
      this.#digests.forget();
      this.#scrubber.end(false);
      throw error;
    }
  }

  /** See `Scrubber.step`. */
  scrub(from: Uint8Array, bytesMax: number): ScrubStep {
    return this.#scrubber.step(this.#head(), from, bytesMax);
  }

  close(): Promise<void> {
    this.#direct.close();
    closeSync(this.#fd);
    return this.#root.close();
  }

  /** See `Engine.deleteFirst`. It is a transaction of its own. */
  deleteFirst({ from: start, to: end, ...limits }: WantedRange): Deleted {
    const deleted = { keys: 0, bytes: 0, last: undefined as Uint8Array | undefined };
    this.transaction(() => {
      // The library may reuse the buffer of a key, and its cursor must not be open while records are removed.
      const found = this.#records.getKeys({ start, end, limit: limits.keys });
      for (const key of Array.from(found, (one) => new Uint8Array(one))) {
        if (deleted.bytes >= limits.bytes) break;
        const value = this.#records.getBinaryFast(key);
        const stub = value && decodeStub(key, value);
        const bytes = stub?.length ?? (value?.length ?? CHECKSUM_BYTES) - CHECKSUM_BYTES;
        deleted.keys++;
        deleted.bytes += key.length + bytes;
        deleted.last = key;
        this.#count(key, this.#checksumIn(key, value), undefined);
        this.#records.remove(key);
        if (stub) this.#removeFragments(key, stub);
      }
    });
    return deleted;
  }

  /** See `Engine.commitStored`. */
  writeStored(keys: readonly Uint8Array[], span?: Span, inFragments = false): void {
    this.#stored.reset();
    for (const key of keys) this.#stored.raw(this.#storedPiece(key));
    this.writeChunk(this.#stored.view().subarray(span?.from, span?.to), inFragments);
  }

  /** `inFragments`: long values are stored in fragments. */
  writeChunk(chunk: Uint8Array, inFragments = false): void {
    const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    const added: NewRecord[] = [];
    for (let at = 0; at < chunk.length; ) {
      const keyAt = at + PACKED_HEADER_BYTES;
      const valueAt = keyAt + view.getUint16(at, true);
      const valueLength = view.getUint32(at + 2, true);
      const key = chunk.subarray(keyAt, valueAt);
      const stored = this.#records.getBinaryFast(key);
      const old = this.#checksumIn(key, stored);
      const stub = stored && decodeStub(key, stored);
      if (stub) this.#removeFragments(key, stub);
      if (valueLength === PACKED_DELETE) {
        at = valueAt;
        if (old === undefined) continue;
        this.#count(key, old, undefined);
        this.#records.remove(key);
      } else {
        const end = valueAt + valueLength;
        at = end + PACKED_ROOM_BYTES;
        let value = chunk.subarray(valueAt, at);
        if (inFragments && hasFragments(valueLength)) {
          value = encodeStub(key, this.#putFragments(key, chunk.subarray(valueAt, end)));
          this.#count(key, old, this.#checksumIn(key, value));
        } else {
          const sum = checksum(checksum(0, chunk, keyAt, valueAt), chunk, valueAt, end);
          view.setUint32(end, sum);
          this.#count(key, old, sum);
        }
        if (old === undefined) added.push({ key, value });
        else this.#records.put(key, value);
      }
    }
    insertNew(this.#records, added);
  }

  #putFragments(owner: Uint8Array, value: Uint8Array): Stub {
    const checksums: number[] = [];
    const fragment = this.#fragment;
    for (let at = 0; at < value.length; at += FRAGMENT_BYTES) {
      const key = fragmentKey(owner, checksums.length);
      const part = value.subarray(at, at + FRAGMENT_BYTES);
      fragment.set(part);
      const sum = checksum(checksum(0, key, 0, key.length), fragment, 0, part.length);
      this.#count(key, undefined, sum);
      this.#records.put(key, fragment.subarray(0, fragment.writeUInt32BE(sum, part.length)));
      checksums.push(sum);
    }
    return { length: value.length, checksums };
  }

  #removeFragments(owner: Uint8Array, { checksums }: Stub): void {
    for (const [number, sum] of checksums.entries()) {
      const key = fragmentKey(owner, number);
      this.#count(key, sum, undefined);
      this.#records.remove(key);
    }
  }

  /** Makes a record equal to that of another environment. `stored` has its checksum. `isLast`: all other keys are below this one. */
  copyRecord(key: Uint8Array, stored: Uint8Array | undefined, isLast: boolean): void {
    const old = isLast ? undefined : this.#checksumIn(key, this.#records.getBinaryFast(key));
    this.#count(key, old, this.#checksumIn(key, stored));
    if (stored) this.#records.put(key, stored, isLast ? APPEND : undefined);
    else this.#records.remove(key);
  }

  /** Whether the path leads to the file that is open. */
  isAt(path: string): boolean {
    const [open, found] = [fstatSync(this.#fd, { bigint: true }), statSync(path, { bigint: true })];
    return open.dev === found.dev && open.ino === found.ino;
  }

  #count(key: Uint8Array, old: number | undefined, now: number | undefined): void {
    this.#digests.count(key, old, now);
    this.#scrubber.count(key, old, now);
    this.onChange?.(key);
  }

  /** LMDB does not write pages that it takes and frees in one transaction. After a crash, a file without its last pages looks cut. */
  #extend(): void {
    try {
      const { fullBytes } = this.#head();
      if (fstatSync(this.#fd).size < fullBytes) ftruncateSync(this.#fd, fullBytes);
    } catch {
      // The commit is durable, and a start checks more than it has to.
    }
  }

  #checksumIn(key: Uint8Array, old: Uint8Array | undefined): number | undefined {
    if (!old) return undefined;
    const { length } = old;
    if (length < CHECKSUM_BYTES) {
      this.#onDamage(key, `${length} bytes`);
      return undefined;
    }
    return new DataView(old.buffer, old.byteOffset).getUint32(length - CHECKSUM_BYTES);
  }

  /** Returns a stored piece of writes that are to be committed now. It is valid until the next read of the database. */
  #storedPiece(key: Uint8Array): Uint8Array {
    const stored = this.#records.getBinaryFast(key);
    if (!stored) throw new Error('there is nothing under the key of a stored commit');
    // The library reuses one buffer, and overrides its `length`.
    const value = new Uint8Array(stored.buffer, stored.byteOffset, stored.length);
    const end = value.length - CHECKSUM_BYTES;
    const sum = checksum(checksum(0, key, 0, key.length), value, 0, end);
    if (end < 0 || new DataView(value.buffer, value.byteOffset).getUint32(end) !== sum) {
      this.#onDamage(key, `a record of ${end} bytes fails its checksum`, true);
      throw new Error('what was to be committed is damaged');
    }
    return value.subarray(0, end);
  }

  #head(): FileHead {
    readSync(this.#fd, this.#metas, 0, this.#metas.length, 0);
    return head(this.#metas, this.#metas.subarray(PAGE_BYTES));
  }
}

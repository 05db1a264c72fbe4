import {
  allocateBytes,
  ByteReader,
  ByteWriter,
  compareBytes,
  concatBytes,
  MalformedError,
  toHex,
  writeU32,
} from '../../base/bytes/index.ts';
import { firstNotBelow } from '../../base/collections/index.ts';
import { invariant } from '../../base/invariant/index.ts';
import type { Pace } from '../../base/ports/index.ts';
import type { DataFile, FileList } from '../../state/controller/index.ts';
import { endsAfter, type HashRange } from '../../state/item/index.ts';
import type { DataFolder } from './folder.ts';
import type { Run } from './format.ts';

/**
 * An item, or a change of one. A data file is a sequence of these, which is compressed unless its list says otherwise:
 *
 *     key · stamp, varint · size, varint · item
 *
 * Key and item have their lengths in front.
 */
export interface KeyVersion {
  /** The storage key without its table id. */
  readonly key: Uint8Array;
  /** 0 in a base. */
  readonly stamp: number;
  /** The size according to DynamoDB's rules. */
  readonly size: number;
  /** JSON, or empty if the change has deleted the item. Only the runs of imports may have the compact form (run-item.ts). */
  readonly item: Uint8Array;
}

/** Sorted files that are in the store, and in no list yet. */
export interface RunPiece extends Pick<Run, 'bytes' | 'firstStamp' | 'lastStamp'> {
  readonly files: readonly DataFile[];
}

const TABLE_ID_BYTES = 4;
const HASH_BYTES = 8;
/** A list of more files than this is a file of its own. */
const INLINE_FILES_MAX = 1;
/** A file is compressed in pieces of this size as it fills, so that only its compressed form is in memory. */
const PIECE_BYTES = 120 * 1024;
/** The number of records that are decoded at a time. It is low because a small record takes several times its size as an object. */
const DECODED_RECORDS = 32;
/** An upper bound on the encoded size of a record's integers. */
const NUMBERS_BYTES = 24;

export function withoutTable(storageKey: Uint8Array): Uint8Array {
  return storageKey.subarray(TABLE_ID_BYTES);
}

export function withTable(table: number, key: Uint8Array): Uint8Array {
  const storageKey = allocateBytes(TABLE_ID_BYTES + key.length);
  writeU32(storageKey, 0, table);
  storageKey.set(key, TABLE_ID_BYTES);
  return storageKey;
}

export function hashOf({ key }: Pick<KeyVersion, 'key'>): string {
  return toHex(key.subarray(0, HASH_BYTES));
}

export function compareVersions(a: KeyVersion, b: KeyVersion): number {
  return compareBytes(a.key, b.key) || a.stamp - b.stamp;
}

function writeRecord(writer: ByteWriter, { key, stamp, size, item }: KeyVersion): void {
  writer.bytes(key).varint(stamp).varint(size).bytes(item);
}

function readRecord(reader: ByteReader): KeyVersion {
  return {
    key: reader.bytes(),
    stamp: reader.varint(),
    size: reader.varint(),
    item: reader.bytes(),
  };
}

/**
 * Writes records in their order to data files. One piece is compressed and one file is uploaded while the next ones are filled. Only the
 * runs of an import that has begun with `shared-imports` may be `plain`.
 */
export class RunWriter {
  /** The totals of the records so far. `bytes` is their size in the files before compression. */
  readonly totals = {
    records: 0,
    size: 0,
    bytes: 0,
    firstStamp: Number.MAX_SAFE_INTEGER,
    lastStamp: 0,
  };
  readonly #folder: DataFolder;
  readonly #owner: string;
  readonly #fileBytes: number;
  readonly #isPlain: boolean;
  readonly #files: DataFile[] = [];
  #writer = new ByteWriter(4096);
  /** Has the piece that is being compressed. The two writers take turns, since new buffers cause full garbage collections. */
  #otherWriter = new ByteWriter(0);
  #compression: Promise<void> = Promise.resolve();
  /** The compressed pieces of the file that is being filled, and their uncompressed size. */
  #pieces: Uint8Array[] = [];
  #piecesBytes = 0;
  #records = 0;
  #firstHash = '';
  #last: KeyVersion | undefined;
  #upload: Promise<void> = Promise.resolve();

  constructor(folder: DataFolder, owner: string, fileBytes: number, form?: 'plain') {
    this.#isPlain = form === 'plain';
    this.#folder = folder;
    this.#owner = owner;
    this.#fileBytes = fileBytes;
  }

  async add(records: readonly KeyVersion[]): Promise<void> {
    const { totals } = this;
    for (const record of records) {
      const { stamp, size } = record;
      invariant(
        !this.#last || compareVersions(this.#last, record) < 0,
        'the records of a run are out of order',
      );
      if (this.#records++ === 0) this.#firstHash = hashOf(record);
      this.#last = record;
      writeRecord(this.#writer, record);
      totals.records++;
      totals.size += size;
      totals.firstStamp = Math.min(totals.firstStamp, stamp);
      totals.lastStamp = Math.max(totals.lastStamp, stamp);
      if (this.#piecesBytes + this.#writer.length >= this.#fileBytes) await this.#close();
      else if (this.#writer.length >= PIECE_BYTES && !this.#isPlain) await this.#compress();
    }
  }

  async addAll(batches: AsyncIterable<readonly KeyVersion[]>, pace: Pace): Promise<void> {
    for await (const records of batches) {
      await this.add(records);
      await pace(records.reduce((sum, { key, item }) => sum + key.length + item.length, 0));
    }
  }

  /** Resolves when all records so far are in the store. More may be added afterwards. */
  async files(): Promise<FileList> {
    await this.#close();
    await this.#upload;
    return listOf(this.#folder, this.#owner, this.#files);
  }

  /** Like {@link run}, for files that will be listed together with others. */
  async piece(): Promise<RunPiece> {
    await this.#close();
    await this.#upload;
    const { bytes, firstStamp, lastStamp } = this.totals;
    return { files: [...this.#files], bytes, firstStamp, lastStamp };
  }

  async run(): Promise<Run> {
    const files = await this.files();
    const { bytes, firstStamp, lastStamp } = this.totals;
    return { owner: this.#owner, files, bytes, firstStamp, lastStamp };
  }

  async #compress(): Promise<void> {
    const bytes = this.#writer.view();
    if (bytes.length === 0) return;
    await this.#compression;
    [this.#writer, this.#otherWriter] = [this.#otherWriter.reset(), this.#writer];
    this.#piecesBytes += bytes.length;
    this.#compression = this.#folder.compress(bytes).then((piece) => {
      this.#pieces.push(piece);
    });
    this.#compression.catch(() => {});
  }

  /** Returns the bytes of the file that is being filled, and begins the next one. */
  async #takeFile(): Promise<Uint8Array> {
    this.totals.bytes += this.#piecesBytes + this.#writer.length;
    if (this.#isPlain) {
      const bytes = this.#writer.take();
      this.#writer.reset();
      return bytes;
    }
    await this.#compress();
    await this.#compression;
    this.#piecesBytes = 0;
    return concatBytes(this.#pieces.splice(0));
  }

  async #close(): Promise<void> {
    if (this.#records === 0 || !this.#last) return;
    const bytes = await this.#takeFile();
    const about = {
      records: this.#records,
      firstHash: this.#firstHash,
      lastHash: hashOf(this.#last),
      ...(this.#isPlain && { isPlain: true }),
    };
    this.#records = 0;
    await this.#upload;
    this.#upload = this.#folder.put(this.#owner, bytes).then((file) => {
      this.#files.push({ ...file, ...about });
    });
    // The next call reports a failure. There may be none, if the work is abandoned.
    this.#upload.catch(() => {});
  }
}

export async function listOf(
  folder: DataFolder,
  owner: string,
  files: readonly DataFile[],
): Promise<FileList> {
  return files.length > INLINE_FILES_MAX ? folder.putDocument(owner, files) : [...files];
}

export async function filesOf(folder: DataFolder, list: FileList): Promise<readonly DataFile[]> {
  return 'name' in list ? folder.getDocument<DataFile[]>(list) : list;
}

/** Reads a data file, and verifies it against its list entry. The bytes are views. */
export async function readDataFile(folder: DataFolder, file: DataFile): Promise<KeyVersion[]> {
  const reader = new ByteReader(
    await (file.isPlain ? folder.get(file) : folder.getCompressed(file)),
  );
  const records: KeyVersion[] = [];
  try {
    for (let last: KeyVersion | undefined; reader.remaining > 0; ) {
      const record = readRecord(reader);
      if (last && compareVersions(last, record) >= 0)
        throw new MalformedError('they are out of order');
      records.push(record);
      last = record;
    }
  } catch (error) {
    if (error instanceof MalformedError)
      throw folder.damaged(file, `has malformed records: ${error.message}`);
    throw error;
  }
  const [first, last] = [records[0], records.at(-1)];
  const isListed =
    first &&
    last &&
    records.length === file.records &&
    hashOf(first) === file.firstHash &&
    hashOf(last) === file.lastHash;
  if (!isListed) throw folder.damaged(file, 'has other records than its list says');
  return records;
}

/**
 * The records in a range of hashes, one file at a time. The lists must follow each other in the order of their keys. With `shareBytes`, it
 * keeps only that much of a file, but at least one record, and reads the file again for the rest.
 */
export async function* readRun(
  folder: DataFolder,
  lists: readonly FileList[],
  range: HashRange,
  shareBytes?: number,
): AsyncGenerator<readonly KeyVersion[], void> {
  for (const list of lists) {
    for (const file of await filesOf(folder, list)) {
      if (file.lastHash < range.hashStart || !endsAfter(range, file.firstHash)) continue;
      if (shareBytes === undefined) {
        const records = await recordsIn(folder, file, range);
        if (records.length > 0) yield records;
        continue;
      }
      for (let from: number | undefined = 0; from !== undefined; ) {
        const { bytes, next }: Share = await readShare(folder, file, range, from, shareBytes);
        from = next;
        yield* decodeRecords(bytes);
      }
    }
  }
}

async function recordsIn(
  folder: DataFolder,
  file: DataFile,
  range: HashRange,
): Promise<KeyVersion[]> {
  const records = await readDataFile(folder, file);
  return records.slice(
    firstNotBelow(records, (record) => hashOf(record) < range.hashStart),
    firstNotBelow(records, (record) => endsAfter(range, hashOf(record))),
  );
}

/** A copy of some records, which does not keep their file in memory, and the position of the next one unless they are the last. */
interface Share {
  readonly bytes: Uint8Array;
  readonly next: number | undefined;
}

async function readShare(
  folder: DataFolder,
  file: DataFile,
  range: HashRange,
  from: number,
  bytesMax: number,
): Promise<Share> {
  const records = await recordsIn(folder, file, range);
  let [to, bytes] = [from, 0];
  for (const { key, item } of records.slice(from)) {
    const more = key.length + item.length + NUMBERS_BYTES;
    if (to > from && bytes + more > bytesMax) break;
    bytes += more;
    to++;
  }
  const next = to < records.length ? to : undefined;
  return { bytes: encodeRecords(records.slice(from, to)), next };
}

export function encodeRecords(records: readonly KeyVersion[]): Uint8Array {
  let length = 0;
  for (const { key, item } of records) length += key.length + item.length + NUMBERS_BYTES;
  const writer = new ByteWriter(length);
  for (const record of records) writeRecord(writer, record);
  return writer.take();
}

/** Decodes a few records at a time. Their bytes are views. */
export function* decodeRecords(bytes: Uint8Array): Generator<readonly KeyVersion[], void> {
  for (const reader = new ByteReader(bytes); reader.remaining > 0; ) {
    const records: KeyVersion[] = [];
    while (reader.remaining > 0 && records.length < DECODED_RECORDS)
      records.push(readRecord(reader));
    yield records;
  }
}

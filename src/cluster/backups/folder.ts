import { concatBytes, toHex, utf8, utf8Text } from '../../base/bytes/index.ts';
import type { BackupStore, Clock, FileCodec, Random } from '../../base/ports/index.ts';
import { isStoreName, MissingKeyError, StoreError, wait } from '../../base/ports/index.ts';
import type { Caller } from '../../base/workers/index.ts';
import type { FileRef } from '../../state/controller/index.ts';
import { FORMAT_VERSION, VECTOR_FORMAT_VERSION } from './format.ts';

/** A file is missing, or does not match the reference to it. */
export class DamagedError extends Error {
  override readonly name = 'DamagedError';
  readonly file: string;
  readonly isMissing: boolean;

  constructor(file: string, problem: string) {
    super(`${file} ${problem}`);
    this.file = file;
    this.isMissing = problem === MISSING;
  }
}

export interface StoreAccess {
  readonly store: BackupStore;
  readonly clock: Pick<Clock, 'after'>;
  readonly random: Random;
}

const MISSING = 'is missing';
/** The backoff before each retry. A store may fail or return wrong data once without being broken. */
const PAUSES_MS = [100, 400];
/** No document and no data file is larger, with or without compression. */
const FILE_BYTES_MAX = 128 * 1024 * 1024;
const NEWLINE = 0x0a;
const FORMAT = 'flotilla-backup';

export function randomHex(random: Random, bytes: number): string {
  const drawn = new Uint8Array(bytes);
  random.fill(drawn);
  return toHex(drawn);
}

/** The part of a file's name before the first dot, which identifies its owner. */
export function ownerOf(name: string): string {
  return name.split('.', 1)[0] as string;
}

/** The files of one folder of the store that are known by references. Methods reject with `StoreError` or `DamagedError`. */
export abstract class DataFolder {
  readonly path: string;
  readonly #codec: FileCodec;

  constructor(path: string, codec: FileCodec) {
    this.path = path;
    this.#codec = codec;
  }

  abstract put(owner: string, bytes: Uint8Array): Promise<FileRef>;
  abstract get(file: FileRef): Promise<Uint8Array>;

  /** Several results may follow each other in one file. */
  compress(bytes: Uint8Array): Promise<Uint8Array> {
    return this.#codec.compress(bytes);
  }

  async getCompressed(file: FileRef): Promise<Uint8Array> {
    const bytes = await this.#codec.decompress(await this.get(file), FILE_BYTES_MAX);
    if (!bytes) throw this.damaged(file, 'cannot be decompressed');
    return bytes;
  }

  putDocument(owner: string, document: object): Promise<FileRef> {
    return this.put(owner, utf8(JSON.stringify(document)));
  }

  /** The content is not validated, since its checksum proves that it is what was written. */
  async getDocument<Document>(file: FileRef): Promise<Document> {
    const document = parseDocument<Document>(await this.get(file));
    if (!document) throw this.damaged(file, 'is not JSON');
    return document;
  }

  damaged({ name }: Pick<FileRef, 'name'>, problem: string): DamagedError {
    return new DamagedError(`${this.path}/${name}`, problem);
  }
}

export type FolderCalls = Pick<DataFolder, 'put' | 'get'>;

/** A folder as a routine sees it. Only the node has the credentials of the store and the master keys, and verifies the checksums. */
export class RemoteFolder extends DataFolder {
  /** The size of all files that were decompressed. */
  bytesRead = 0;
  readonly #job: Caller<FolderCalls>;

  constructor(job: Caller<FolderCalls>, path: string, codec: FileCodec) {
    super(path, codec);
    this.#job = job;
  }

  put(owner: string, bytes: Uint8Array): Promise<FileRef> {
    return this.#job.call('put', owner, bytes);
  }

  get(file: FileRef): Promise<Uint8Array> {
    return this.#job.call('get', file);
  }

  override async getCompressed(file: FileRef): Promise<Uint8Array> {
    const bytes = await super.getCompressed(file);
    this.bytesRead += bytes.length;
    return bytes;
  }
}

/** The calls behind a {@link RemoteFolder}. `watched` gets each of them. */
export function callsOf(
  folder: DataFolder,
  watched: <Result>(call: Promise<Result>) => Promise<Result> = (call) => call,
): FolderCalls {
  return {
    put: (owner, bytes) => watched(folder.put(owner, bytes)),
    get: (file) => watched(folder.get(file)),
  };
}

/** All files of one folder of the store. */
export class Folder extends DataFolder {
  readonly #access: StoreAccess;

  constructor(access: StoreAccess, path: string) {
    super(path, access.store.codec);
    this.#access = access;
  }

  /** A name is never used twice, since a leader that was deposed may still be uploading. */
  async put(owner: string, bytes: Uint8Array): Promise<FileRef> {
    const { store, random } = this.#access;
    const name = `${owner}.${randomHex(random, 8)}`;
    const sha256 = await store.codec.sha256(bytes);
    await this.putNamed(name, bytes);
    return { name, bytes: bytes.length, sha256 };
  }

  get({ name, bytes: size, sha256 }: FileRef): Promise<Uint8Array> {
    const { store } = this.#access;
    const path = this.#pathOf(name);
    return this.#repeated(async () => {
      const bytes = await store.get(path, Math.min(size, FILE_BYTES_MAX) + 1);
      if (!bytes) throw new DamagedError(path, MISSING);
      if (bytes.length < size)
        throw new DamagedError(path, `is truncated: it has ${bytes.length} of ${size} bytes`);
      if ((await store.codec.sha256(bytes)) !== sha256)
        throw new DamagedError(path, 'is altered: its checksum does not match');
      return bytes;
    });
  }

  /** Writes the bytes as they are, under a name that the caller has chosen. */
  putNamed(name: string, bytes: Uint8Array): Promise<void> {
    return this.#repeated(() => this.#access.store.put(this.#pathOf(name), bytes));
  }

  /** A root is a file that no other file references. Its first line has the version of the format and the checksum of the rest. */
  async putRoot(name: string, document: object): Promise<void> {
    const { store } = this.#access;
    const body = utf8(`${JSON.stringify(document)}\n`);
    const first = {
      format: FORMAT,
      version: 'hasVectorIndex' in document ? VECTOR_FORMAT_VERSION : FORMAT_VERSION,
      sha256: await store.codec.sha256(body),
    };
    const bytes = concatBytes([utf8(`${JSON.stringify(first)}\n`), body]);
    await this.putNamed(name, bytes);
  }

  getRoot<Document>(name: string): Promise<Document> {
    return this.#repeated(async () => {
      const document = await this.#root<Document>(name);
      if (!document) throw new DamagedError(this.#pathOf(name), MISSING);
      return document;
    });
  }

  /** Reads a root document that may not exist. */
  findRoot<Document>(name: string): Promise<Document | undefined> {
    return this.#repeated(() => this.#root<Document>(name));
  }

  delete(name: string): Promise<void> {
    return this.#repeated(() => this.#access.store.delete(this.#pathOf(name)));
  }

  /** Skips foreign files, whose names have another form. */
  async *names(): AsyncIterable<string> {
    for await (const name of this.#access.store.list(this.path)) if (isStoreName(name)) yield name;
  }

  /** Lists all names at once, which suits only a folder with few files. */
  sortedNames(): Promise<string[]> {
    return this.#repeated(async () => (await Array.fromAsync(this.names())).sort());
  }

  async deleteAll(): Promise<void> {
    for await (const name of this.names()) await this.delete(name);
  }

  /** Whether there is such a root, even if it cannot be read. */
  async has(name: string): Promise<boolean> {
    try {
      return (await this.findRoot(name)) !== undefined;
    } catch (error) {
      if (error instanceof DamagedError || error instanceof MissingKeyError) return true;
      throw error;
    }
  }

  async #root<Document>(name: string): Promise<Document | undefined> {
    const { store } = this.#access;
    const bytes = await store.get(this.#pathOf(name), FILE_BYTES_MAX);
    if (!bytes) return undefined;
    const end = bytes.indexOf(NEWLINE) + 1;
    const first = parseDocument<{ format?: unknown; version?: unknown; sha256?: unknown }>(
      bytes.subarray(0, end),
    );
    if (first?.format !== FORMAT)
      throw this.damaged({ name }, 'is truncated or altered: its first line is wrong');
    if (first.version !== FORMAT_VERSION && first.version !== VECTOR_FORMAT_VERSION)
      throw this.damaged(
        { name },
        `has the version ${String(first.version)} of the format, and this build reads ${FORMAT_VERSION} and ${VECTOR_FORMAT_VERSION}`,
      );
    const body = bytes.subarray(end);
    const document =
      first.sha256 === (await store.codec.sha256(body)) ? parseDocument<Document>(body) : undefined;
    if (!document)
      throw this.damaged({ name }, 'is truncated or altered: its checksum does not match');
    return document;
  }

  /** Names come from documents, which must not lead out of their folder. */
  #pathOf(name: string): string {
    const path = `${this.path}/${name}`;
    if (!isStoreName(path) || name.includes('/'))
      throw new DamagedError(JSON.stringify(path), 'is not a name of the store');
    return path;
  }

  #repeated<T>(call: () => Promise<T>): Promise<T> {
    return withStoreRetries(this.#access.clock, call);
  }
}

/** A folder that remembers what is written through it, so that work which fails leaves no garbage in a store that is nearly full (P8). */
export class DraftFolder extends Folder {
  #writes: { readonly name: string; readonly done: Promise<unknown> }[] = [];

  override putNamed(name: string, bytes: Uint8Array): Promise<void> {
    const done = super.putNamed(name, bytes);
    // A write that fails may have taken effect.
    this.#writes.push({ name, done: done.catch(() => {}) });
    return done;
  }

  /** Takes over files that another node has written for the same work. */
  adopt(files: readonly FileRef[]): void {
    for (const { name } of files) this.#writes.push({ name, done: Promise.resolve() });
  }

  /** Exempts the files written so far from `discard`, since other files may now reference them. */
  keep(): void {
    this.#writes = [];
  }

  /** Deletes the files that were not kept. Resolves with false if the store refuses; the rest is then garbage-collected later. */
  async discard(): Promise<boolean> {
    try {
      for (const { name, done } of this.#writes.splice(0).reverse()) {
        await done;
        await this.delete(name);
      }
      return true;
    } catch (error) {
      if (error instanceof StoreError) return false;
      throw error;
    }
  }
}

/** Makes a call to a store up to three times. */
export async function withStoreRetries<T>(
  clock: StoreAccess['clock'],
  call: () => Promise<T>,
): Promise<T> {
  for (const pauseMs of PAUSES_MS) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof StoreError || error instanceof DamagedError)) throw error;
      await wait(clock, pauseMs);
    }
  }
  return call();
}

function parseDocument<Document>(bytes: Uint8Array): Document | undefined {
  try {
    const value: unknown = JSON.parse(utf8Text(bytes));
    return typeof value === 'object' && value !== null ? (value as Document) : undefined;
  } catch {
    return undefined;
  }
}

/** For `catch`: a damaged file counts as none. */
export function unlessDamaged(error: unknown): undefined {
  if (error instanceof DamagedError) return undefined;
  throw error;
}

/** The store cannot be reached, is full, or refuses. The same call may succeed later. The node is never the cause. */
export class StoreError extends Error {
  override readonly name = 'StoreError';
}

/** The work on whole files, which a server does outside its event loop. */
export interface FileCodec {
  compress(bytes: Uint8Array): Promise<Uint8Array>;
  /** Resolves with undefined if the bytes are not a result of `compress`, or would grow beyond `bytesMax`. */
  decompress(bytes: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined>;
  /** In lower-case hexadecimal digits. */
  sha256(bytes: Uint8Array): Promise<string>;
}

/**
 * The place outside the cluster where backups are kept, which all nodes share. A name consists of segments of letters, digits, `.`, `_` and
 * `-` with slashes between them. Each call ends within a bounded time, and rejects with nothing but {@link StoreError}.
 */
export interface BackupStore {
  /** For people. It has no secret. */
  readonly location: string;
  readonly codec: FileCodec;
  /** The file is durable when this resolves. It is never seen in part. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** Resolves with undefined if there is no such file. Of a file that has more than `bytesMax` bytes, the rest may be left out. */
  get(name: string, bytesMax: number): Promise<Uint8Array | undefined>;
  /** It is no error if there is no such file. */
  delete(name: string): Promise<void>;
  /** The last segments of the files and folders directly in a folder, in any order. A folder that does not exist is empty. */
  list(folder: string): AsyncIterable<string>;
}

/** Whether a name has the form that stores take. No such name leads outside a store. */
export function isStoreName(name: string): boolean {
  return (
    name.length <= 1024 &&
    name.split('/').every((segment) => /^[A-Za-z0-9_][A-Za-z0-9_.-]*$/.test(segment))
  );
}

export type DiskErrorCode = 'not-found' | 'exists' | 'full' | 'locked' | 'denied' | 'failed';

/** The error with which every method of the disk port rejects. `failed` includes input/output errors of the device. */
export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: DiskErrorCode;
  constructor(code: DiskErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export interface OpenOptions {
  /** Creates the file. Rejects with `exists` if it exists already. */
  readonly create?: boolean;
  /** Each write is durable when it resolves (O_DSYNC, or a sync after it). Otherwise only `sync` makes writes durable. */
  readonly durableWrites?: boolean;
  /** A hint that writes should leave nothing in the system's cache. Only one write may be in flight, and the file must not be read. */
  readonly uncached?: boolean;
}

export interface DiskFile {
  /**
   * Writes all bytes at `position`. They must not change until the promise settles. If there is a crash before that, any of the
   * 512-byte sectors concerned may have the new bytes, and the others have the old ones.
   */
  write(position: number, bytes: Uint8Array): Promise<void>;
  /**
   * Reads up to `length` bytes from `position`. The result is shorter only at the end of the file. `into` is a buffer of that
   * length, which the disk may use for the result instead of a new one. It belongs to the caller again when the promise settles.
   */
  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  /**
   * Makes earlier writes and the length of the file durable. After a failure, the content is unknown, so it must not be tried
   * again.
   */
  sync(): Promise<void>;
  truncate(length: number): Promise<void>;
  size(): Promise<number>;
  /** Closes the file after the calls in flight. Later calls reject. */
  close(): Promise<void>;
}

/**
 * The files below one root directory, which is the data directory of a node. Paths are relative, and their parts are separated by
 * `/`.
 */
export interface Disk {
  open(path: string, options?: OpenOptions): Promise<DiskFile>;
  /** Returns the names in a directory in sorted order. Rejects with `not-found`. */
  list(directory: string): Promise<readonly string[]>;
  /** Rejects if this cannot be determined, since a file that cannot be accessed may exist. */
  exists(path: string): Promise<boolean>;
  /**
   * Returns a text that differs for any other file that may take the path, as long as this one is open. Rejects with `not-found`. Without this
   * method, a node does not notice that its files are deleted while it runs.
   */
  markOf?(path: string): Promise<string>;
  /** Creates the directory and its parents. Does nothing if it exists. */
  makeDirectory(path: string): Promise<void>;
  /** Replaces the target atomically. Durable only after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  /** Deletes a file. Does nothing if it does not exist. */
  remove(path: string): Promise<void>;
  /** Makes created, renamed and removed names in the directory durable. */
  syncDirectory(path: string): Promise<void>;
  /** Returns the free bytes of the file system. A directory may be a link to another one, or its mount point. */
  freeBytes(directory?: string): Promise<number>;
}

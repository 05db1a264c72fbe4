import { createRequire } from 'node:module';
import { join } from 'node:path';
import { type MessagePort, Worker } from 'node:worker_threads';
import { InvariantError } from '../../invariant/index.ts';
import { PACKED_DELETE, PACKED_HEADER_BYTES, PACKED_ROOM_BYTES } from '../packed.ts';
import { checksum } from './checksum.ts';
import { CHECKSUM_BYTES, DATA_FILE, DIGESTS, ENVIRONMENT, RECORDS } from './options.ts';
import { BUFFERS_MAX, SMALL_COMMIT_BYTES } from './packed-writes.ts';
import { type Scrubber, startScrubber } from './scrubber.ts';
import type { ThreadDatabase } from './thread-database.ts';

interface Part {
  readonly kind: 'part';
  readonly chunk: Uint8Array<ArrayBuffer> | undefined;
  readonly isLast: boolean;
  readonly isAborted: boolean;
}

/**
 * The orders to the thread. A commit consists of one or more parts, as `packWrites` made them, and `isAborted` cancels it. `stored`
 * commits the writes that are stored in values of the database. `scrub` starts the search for damage, which never ends.
 */
export type Order =
  | Part
  | { readonly kind: 'stored'; readonly keys: readonly Uint8Array[] }
  | { readonly kind: 'scrub' }
  | { readonly kind: 'close' };

/**
 * The answers of the thread. `ready` comes first. `done`, `failed` and `closed` answer commits and `close`, in the order of the
 * orders. `free` returns a buffer. The scrub sends `damaged`, `unreadable` if LMDB reported an error, and `scrubbed` with the
 * number of records after each pass. Codes are those of LMDB.
 */
export type Answer =
  | { readonly kind: 'ready' | 'done' | 'closed' }
  | Failed
  | { readonly kind: 'free'; readonly buffer: ArrayBuffer }
  | { readonly kind: 'damaged'; readonly key: Uint8Array; readonly reason: string }
  | {
      readonly kind: 'unreadable';
      readonly key: Uint8Array;
      readonly code: number | undefined;
      readonly reason: string;
    }
  | { readonly kind: 'scrubbed'; readonly records: number };

export interface Failed {
  readonly kind: 'failed';
  readonly code: number | undefined;
  readonly message: string;
}

/** Sends orders to the thread, also during a commit. */
export interface WriterThread {
  readonly worker: Worker;
  send(order: Order, transfer: readonly ArrayBuffer[]): void;
}

/** Starts the thread that writes. Its first answer is `ready`. */
export function startWriterThread(directory: string): WriterThread {
  const sent = new Int32Array(new SharedArrayBuffer(4));
  const workerData: ThreadData = {
    lmdb: createRequire(import.meta.url).resolve('lmdb'),
    environment: { ...ENVIRONMENT, path: directory },
    records: RECORDS,
    digests: DIGESTS,
    headerBytes: PACKED_HEADER_BYTES,
    roomBytes: PACKED_ROOM_BYTES,
    checksumBytes: CHECKSUM_BYTES,
    deleted: PACKED_DELETE,
    togetherMax: BUFFERS_MAX,
    smallBytes: SMALL_COMMIT_BYTES,
    sent,
    // LMDB writes the meta page of a commit with O_DSYNC. On macOS, this leaves the data in the memory of the drive.
    syncedFile: process.platform === 'darwin' ? join(directory, DATA_FILE) : undefined,
  };
  // The thread gets the source text of the functions and not a file, so that it starts in the same way from TypeScript, from
  // compiled files and in tests. esbuild wraps inner functions in `__name`.
  const source = `const __name = (f) => f; (${runWriterThread})(require, ${checksum}, ${startScrubber});`;
  const worker = new Worker(source, { eval: true, workerData });
  return {
    worker,
    send: (order, transfer) => {
      worker.postMessage(order, transfer);
      Atomics.add(sent, 0, 1);
      Atomics.notify(sent, 0);
    },
  };
}

interface ThreadData {
  readonly lmdb: string;
  readonly environment: object;
  readonly records: object;
  readonly digests: object;
  readonly headerBytes: number;
  readonly roomBytes: number;
  readonly checksumBytes: number;
  readonly deleted: number;
  readonly togetherMax: number;
  readonly smallBytes: number;
  /** The number of orders that were sent, so that the thread can wait for one within a transaction. */
  readonly sent: Int32Array;
  /** The file that is synced after each transaction, if there is one. */
  readonly syncedFile: string | undefined;
}

/**
 * Runs in the thread, so that it must not refer to anything outside. Each commit is a synchronous transaction, which is durable
 * when it returns. The main thread neither inserts into the tree nor waits for the disk. Small commits that arrive during another
 * one share a transaction.
 */
function runWriterThread(
  require: (name: string) => unknown,
  checksumOf: typeof checksum,
  scrubberOf: typeof startScrubber,
): void {
  const { parentPort, workerData, receiveMessageOnPort } = require('node:worker_threads') as {
    parentPort: MessagePort;
    workerData: ThreadData;
    receiveMessageOnPort(port: MessagePort): { message: Order } | undefined;
  };
  const { lmdb, environment, headerBytes, roomBytes, checksumBytes, deleted } = workerData;
  const { togetherMax, smallBytes, sent, syncedFile } = workerData;
  const { open } = require(lmdb) as { open(options: object): ThreadDatabase };
  const root = open(environment);
  const records = root.openDB(workerData.records);
  const digests = root.openDB(workerData.digests);
  const { openSync, closeSync, fsyncSync } = require('node:fs') as {
    openSync(path: string, flags: string): number;
    closeSync(fd: number): void;
    fsyncSync(fd: number): void;
  };
  const synced = syncedFile === undefined ? undefined : openSync(syncedFile, 'r+');
  const tell = (answer: Answer, transfer: ArrayBuffer[] = []) =>
    parentPort.postMessage(answer, transfer);

  const codeOf = (error: unknown) =>
    error instanceof Error && 'code' in error ? Number(error.code) : undefined;

  // If there are few processors, the main thread, which answers clients, goes first. On Linux, each thread has a priority of its
  // own, which begins as that of the process.
  const { platform } = require('node:process') as { platform: string };
  const os = require('node:os') as {
    getPriority(): number;
    setPriority(pid: number, priority: number): void;
  };
  if (platform === 'linux') os.setPriority(0, Math.min(19, os.getPriority() + 5));

  const scrubber: Scrubber = scrubberOf({
    records,
    digests,
    checksumOf,
    checksumBytes,
    onDamage: (key, reason) => tell({ kind: 'damaged', key: Uint8Array.from(key), reason }),
    onError: (key, error) =>
      tell({
        kind: 'unreadable',
        key: Uint8Array.from(key),
        code: codeOf(error),
        reason: String(error),
      }),
    onPass: (count) => tell({ kind: 'scrubbed', records: count }),
  });

  const oldChecksum = (key: Uint8Array): number | undefined => {
    const old = records.getBinaryFast(key);
    if (!old) return undefined;
    const { length } = old;
    if (length < checksumBytes) {
      tell({ kind: 'damaged', key: Uint8Array.from(key), reason: `${length} bytes` });
      return undefined;
    }
    return new DataView(old.buffer, old.byteOffset).getUint32(length - checksumBytes);
  };

  const writeChunk = (chunk: Uint8Array) => {
    const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    for (let at = 0; at < chunk.length; ) {
      const keyAt = at + headerBytes;
      const valueAt = keyAt + view.getUint16(at, true);
      const valueLength = view.getUint32(at + 2, true);
      const key = chunk.subarray(keyAt, valueAt);
      const old = oldChecksum(key);
      if (valueLength === deleted) {
        at = valueAt;
        if (old === undefined) continue;
        scrubber.count(key, old, undefined);
        records.remove(key);
      } else {
        const end = valueAt + valueLength;
        at = end + roomBytes;
        const seed = checksumOf(0, chunk, keyAt, valueAt);
        const sum = checksumOf(seed, chunk, valueAt, end);
        view.setUint32(end, sum);
        scrubber.count(key, old, sum);
        records.put(key, chunk.subarray(valueAt, at));
      }
    }
  };

  /** Returns the next part of the commit under way. */
  const nextPart = (): Part => {
    for (;;) {
      const seen = Atomics.load(sent, 0);
      const received = receiveMessageOnPort(parentPort);
      if (!received) {
        Atomics.wait(sent, 0, seen);
      } else if (received.message.kind === 'part') {
        return received.message;
      } else {
        throw new InvariantError(`${received.message.kind} in the middle of a commit`);
      }
    }
  };

  /** Returns the answer for a transaction that failed, of which nothing took effect. */
  const failed = (error: unknown): Answer => {
    scrubber.forget();
    return { kind: 'failed', code: codeOf(error), message: String(error) };
  };

  /** Runs a transaction. It is durable when this returns, or had no effect at all. */
  const transaction = (write: () => void): Answer => {
    try {
      root.transactionSync(() => {
        write();
        scrubber.flush();
      });
      if (synced !== undefined) fsyncSync(synced);
      return { kind: 'done' };
    } catch (error) {
      return failed(error);
    }
  };

  /**
   * Whether the order is a complete small commit. Large commits are not combined, so that they do not make others fail if the disk
   * is full.
   */
  const isSmall = (order: Order): order is Part =>
    order.kind === 'part' &&
    order.isLast &&
    !order.isAborted &&
    (order.chunk?.length ?? 0) <= smallBytes;

  /**
   * Commits several orders in one transaction, with one wait for the disk. All get the same answer, since nothing is tried again
   * after an error of the disk.
   */
  const commitTogether = (orders: readonly Part[]): void => {
    const chunks = orders.flatMap(({ chunk }) => chunk ?? []);
    const answer = transaction(() => chunks.forEach(writeChunk));
    for (const _ of orders) tell(answer);
    for (const { buffer } of chunks) tell({ kind: 'free', buffer }, [buffer]);
  };

  const commit = (first: Part): Answer => {
    let part = first;
    /** Takes every part of the commit before it is answered, also if there is an error. */
    const each = (use: (chunk: Uint8Array) => void) => {
      for (;;) {
        const { chunk } = part;
        if (chunk) {
          try {
            use(chunk);
          } finally {
            part = { ...part, chunk: undefined };
            tell({ kind: 'free', buffer: chunk.buffer }, [chunk.buffer]);
          }
        }
        if (part.isLast) return;
        part = nextPart();
      }
    };
    const answer = transaction(() => {
      each(writeChunk);
      if (part.isAborted) throw new InvariantError('aborted');
    });
    if (answer.kind === 'failed') each(() => {});
    return answer;
  };

  /** Returns a stored piece of writes that are to be committed now. */
  const storedPiece = (key: Uint8Array): Uint8Array => {
    const stored = records.getBinaryFast(key);
    if (!stored) throw new InvariantError('there is nothing under the key of a stored commit');
    // The value is copied, since its memory belongs to the database and is longer than `length`.
    const value = new Uint8Array(stored.length);
    value.set(stored.subarray(0, value.length));
    const end = value.length - checksumBytes;
    const sum = checksumOf(checksumOf(0, key, 0, key.length), value, 0, end);
    if (new DataView(value.buffer).getUint32(end) !== sum) {
      tell({ kind: 'damaged', key, reason: `a record of ${end} bytes fails its checksum` });
      throw new InvariantError('what was to be committed is damaged');
    }
    return value.subarray(0, end);
  };

  const commitStored = (keys: readonly Uint8Array[]): Answer =>
    transaction(() => {
      const pieces = keys.map(storedPiece);
      const writes = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
      let at = 0;
      for (const piece of pieces) {
        writes.set(piece, at);
        at += piece.length;
      }
      writeChunk(writes);
    });

  const take = (order: Order): void => {
    if (order.kind === 'part') {
      tell(commit(order));
    } else if (order.kind === 'stored') {
      tell(commitStored(order.keys));
    } else if (order.kind === 'scrub') {
      scrubber.start();
    } else {
      scrubber.stop();
      if (synced !== undefined) closeSync(synced);
      void root.close().then(() => {
        tell({ kind: 'closed' });
        parentPort.close();
      });
    }
  };

  parentPort.on('message', (first: Order) => {
    const together: Part[] = [];
    let order: Order | undefined = first;
    while (order && isSmall(order)) {
      together.push(order);
      const isEnough = together.length === togetherMax;
      order = isEnough ? undefined : receiveMessageOnPort(parentPort)?.message;
    }
    if (together.length > 0) commitTogether(together);
    if (order) take(order);
  });
  tell({ kind: 'ready' });
}

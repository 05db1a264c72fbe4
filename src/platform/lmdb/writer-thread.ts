import type * as Fs from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { MessagePort, Worker } from 'node:worker_threads';
import {
  PACKED_DELETE,
  PACKED_HEADER_BYTES,
  PACKED_ROOM_BYTES,
} from '../../storage/engine/index.ts';
import { checksum } from './checksum.ts';
import { openDigests } from './digests.ts';
import { directFile } from './direct-file.ts';
import { CHECKSUM_BYTES, DATA_FILE, DIGESTS, ENVIRONMENT, RECORDS } from './options.ts';
import { BUFFERS_MAX, SMALL_COMMIT_BYTES } from './packed-writes.ts';
import { pageFormat } from './page-format.ts';
import { openScrubber, type ScrubStep } from './scrubber.ts';
import { type Require, startThread } from './start-thread.ts';
import type { ThreadDatabase } from './thread-database.ts';
import { treeReader } from './tree-reader.ts';

interface Part {
  readonly kind: 'part';
  readonly chunk: Uint8Array<ArrayBuffer> | undefined;
  readonly isLast: boolean;
  readonly isAborted: boolean;
}

/**
 * The orders to the thread. A commit consists of one or more parts, as `packWrites` made them, and `isAborted` cancels it. `stored`
 * commits the writes that are stored in values of the database. `scrub` is one step of the search for damage.
 */
export type Order =
  | Part
  | { readonly kind: 'stored'; readonly keys: readonly Uint8Array[] }
  | { readonly kind: 'scrub'; readonly from: Uint8Array; readonly bytesMax: number }
  | { readonly kind: 'close' };

/**
 * The responses of the thread. `ready` comes first. `done`, `scrubbed`, `closed` and `failed` answer the orders, in their order.
 * `free` returns a buffer, and `damaged` reports a record. Codes are those of LMDB.
 */
export type Answer =
  | { readonly kind: 'ready' | 'done' | 'closed' }
  | Failed
  | { readonly kind: 'free'; readonly buffer: ArrayBuffer }
  | { readonly kind: 'damaged'; readonly key: Uint8Array; readonly reason: string }
  | { readonly kind: 'scrubbed'; readonly step: ScrubStep };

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

const NICENESS = 5;

const PARTS = { checksum, directFile, openDigests, openScrubber, pageFormat, treeReader };

/** Starts the thread that writes. Its first response is `ready`. */
export function startWriterThread(directory: string): WriterThread {
  const sent = new Int32Array(new SharedArrayBuffer(4));
  const workerData: ThreadData = {
    lmdb: createRequire(import.meta.url).resolve('lmdb'),
    environment: { ...ENVIRONMENT, path: directory },
    file: join(directory, DATA_FILE),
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
    syncs: process.platform === 'darwin',
  };
  const worker = startThread(runWriterThread, PARTS, { workerData }, NICENESS);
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
  readonly environment: { readonly path: string; readonly pageSize: number };
  readonly file: string;
  readonly records: { readonly name: string };
  readonly digests: { readonly name: string };
  readonly headerBytes: number;
  readonly roomBytes: number;
  readonly checksumBytes: number;
  readonly deleted: number;
  readonly togetherMax: number;
  readonly smallBytes: number;
  /** The number of orders that were sent, so that the thread can wait for one within a transaction. */
  readonly sent: Int32Array;
  /** Whether the file is synced after each transaction. */
  readonly syncs: boolean;
}

/**
 * Runs in the thread, so that it must not refer to anything outside. Each commit is a synchronous transaction, which is durable
 * when it returns. The main thread neither inserts into the tree nor waits for the disk. Small commits that arrive during another
 * one share a transaction.
 */
function runWriterThread(require: Require, parts: typeof PARTS): void {
  const checksumOf = parts.checksum;
  const { parentPort, workerData, receiveMessageOnPort } = require('node:worker_threads') as {
    parentPort: MessagePort;
    workerData: ThreadData;
    receiveMessageOnPort(port: MessagePort): { message: Order } | undefined;
  };
  const { lmdb, environment, headerBytes, roomBytes, checksumBytes, deleted } = workerData;
  const { togetherMax, smallBytes, sent, syncs } = workerData;
  const { open } = require(lmdb) as { open(options: object): ThreadDatabase };
  const root = open(environment);
  const records = root.openDB(workerData.records);
  const fs = require('node:fs') as typeof Fs;
  const fd = fs.openSync(workerData.file, 'r+');
  const tell = (answer: Answer, transfer: ArrayBuffer[] = []) =>
    parentPort.postMessage(answer, transfer);

  const codeOf = (error: unknown) =>
    error instanceof Error && 'code' in error ? Number(error.code) : undefined;

  /** The number of orders that were received. */
  let received = 0;
  const receive = (): Order | undefined => {
    const order = receiveMessageOnPort(parentPort)?.message;
    if (order) received++;
    return order;
  };

  const format = parts.pageFormat(environment.pageSize);
  const metas = Buffer.alloc(format.pageBytes + format.metaBytes);
  const head = () => {
    fs.readSync(fd, metas, 0, metas.length, 0);
    return format.head(metas, metas.subarray(format.pageBytes));
  };

  const onDamage = (key: Uint8Array, reason: string) =>
    tell({ kind: 'damaged', key: Uint8Array.from(key), reason });
  const digests = parts.openDigests(root.openDB(workerData.digests), checksumOf, onDamage);
  const direct = parts.directFile(fs, workerData.file);
  const scrubber = parts.openScrubber({
    file: direct,
    format,
    readerOf: parts.treeReader,
    head,
    names: { records: workerData.records.name, digests: workerData.digests.name },
    digests,
    checksumOf,
    checksumBytes,
    onDamage,
    isAwaited: () => ((Atomics.load(sent, 0) - received) | 0) > 0,
  });

  const count = (key: Uint8Array, old: number | undefined, now: number | undefined) => {
    digests.count(key, old, now);
    scrubber.count(key, old, now);
  };

  /** LMDB does not write pages that it takes and frees in one transaction. After a crash, a file without its last pages looks cut. */
  const extend = () => {
    try {
      const { fullBytes } = head();
      if (fs.fstatSync(fd).size < fullBytes) fs.ftruncateSync(fd, fullBytes);
    } catch {
      // The commit is durable, and a start checks more than it has to.
    }
  };

  const oldChecksum = (key: Uint8Array): number | undefined => {
    const old = records.getBinaryFast(key);
    if (!old) return undefined;
    const { length } = old;
    if (length < checksumBytes) {
      onDamage(key, `${length} bytes`);
      return undefined;
    }
    return new DataView(old.buffer, old.byteOffset).getUint32(length - checksumBytes);
  };

  /**
   * Adjacent new records that are inserted in their order, as those of a snapshot are, can leave every page half empty behind its split. So
   * four of nine are inserted after the others, and fill these pages. The keys of a chunk differ, so the order has no other effect.
   */
  const writeChunk = (chunk: Uint8Array) => {
    const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    const later: [key: Uint8Array, value: Uint8Array][] = [];
    let added = 0;
    for (let at = 0; at < chunk.length; ) {
      const keyAt = at + headerBytes;
      const valueAt = keyAt + view.getUint16(at, true);
      const valueLength = view.getUint32(at + 2, true);
      const key = chunk.subarray(keyAt, valueAt);
      const old = oldChecksum(key);
      if (valueLength === deleted) {
        at = valueAt;
        if (old === undefined) continue;
        count(key, old, undefined);
        records.remove(key);
      } else {
        const end = valueAt + valueLength;
        at = end + roomBytes;
        const seed = checksumOf(0, chunk, keyAt, valueAt);
        const sum = checksumOf(seed, chunk, valueAt, end);
        view.setUint32(end, sum);
        count(key, old, sum);
        const value = chunk.subarray(valueAt, at);
        if (old === undefined && (added++ % 9) % 2 === 1) later.push([key, value]);
        else records.put(key, value);
      }
    }
    for (const [key, value] of later) records.put(key, value);
  };

  /** Returns the next part of the commit in progress. */
  const nextPart = (): Part => {
    for (;;) {
      const seen = Atomics.load(sent, 0);
      const order = receive();
      if (!order) Atomics.wait(sent, 0, seen);
      else if (order.kind === 'part') return order;
      else throw new Error(`${order.kind} in the middle of a commit`);
    }
  };

  const failed = (error: unknown): Answer => ({
    kind: 'failed',
    code: codeOf(error),
    message: String(error),
  });

  /** Runs a transaction. It is durable when this returns, or had no effect at all. */
  const transaction = (write: () => void): Answer => {
    try {
      root.transactionSync(() => {
        write();
        digests.flush();
      });
      scrubber.end(true);
      if (syncs) fs.fsyncSync(fd);
      extend();
      return { kind: 'done' };
    } catch (error) {
      digests.forget();
      scrubber.end(false);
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
   * Commits several orders in one transaction, with one wait for the disk. All get the same response, since nothing is tried again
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
      if (part.isAborted) throw new Error('aborted');
    });
    if (answer.kind === 'failed') each(() => {});
    return answer;
  };

  /** Returns a stored piece of writes that are to be committed now. */
  const storedPiece = (key: Uint8Array): Uint8Array => {
    const stored = records.getBinaryFast(key);
    if (!stored) throw new Error('there is nothing under the key of a stored commit');
    // The value is copied, since its memory belongs to the database and is longer than `length`.
    const value = new Uint8Array(stored.length);
    value.set(stored.subarray(0, value.length));
    const end = value.length - checksumBytes;
    const sum = checksumOf(checksumOf(0, key, 0, key.length), value, 0, end);
    if (new DataView(value.buffer).getUint32(end) !== sum) {
      tell({ kind: 'damaged', key, reason: `a record of ${end} bytes fails its checksum` });
      throw new Error('what was to be committed is damaged');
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

  const scrub = (from: Uint8Array, bytesMax: number): Answer => {
    try {
      return { kind: 'scrubbed', step: scrubber.step(from, bytesMax) };
    } catch (error) {
      return failed(error);
    }
  };

  const take = (order: Order): void => {
    if (order.kind === 'part') {
      tell(commit(order));
    } else if (order.kind === 'stored') {
      tell(commitStored(order.keys));
    } else if (order.kind === 'scrub') {
      tell(scrub(order.from, order.bytesMax));
    } else {
      direct.close();
      fs.closeSync(fd);
      void root.close().then(() => {
        tell({ kind: 'closed' });
        parentPort.close();
      });
    }
  };

  parentPort.on('message', (first: Order) => {
    received++;
    const together: Part[] = [];
    let order: Order | undefined = first;
    while (order && isSmall(order)) {
      together.push(order);
      const isEnough = together.length === togetherMax;
      order = isEnough ? undefined : receive();
    }
    if (together.length > 0) commitTogether(together);
    if (order) take(order);
  });
  tell({ kind: 'ready' });
}

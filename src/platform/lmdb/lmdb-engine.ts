import { dirname } from 'node:path';
import type { Transaction } from 'lmdb';
import { InvariantError, invariant } from '../../base/invariant/index.ts';
import { AT_ONCE, DiskError, type Pace } from '../../base/ports/index.ts';
import {
  type Commit,
  type CopyRoom,
  type Cursor,
  type Deleted,
  damageText,
  type Engine,
  type EngineCopy,
  type EngineDamage,
  EngineDamagedError,
  type EngineSnapshot,
  type EngineUsage,
  MAX_KEY_BYTES,
  type Range,
  type ScrubStatus,
  type Span,
  type Wanted,
  type WantedRange,
  type Write,
} from '../../storage/engine/index.ts';
import { endCleanly } from './check-directory.ts';
import { writeDamageNote } from './damage-note.ts';
import type { Environment } from './environment.ts';
import { FRAGMENT_BYTES, owningKey } from './fragments.ts';
import { FreePages, type PageStats, usageOf } from './free-pages.ts';
import { freeBytes, isFull } from './free-space.ts';
import { copyObstacle, isOnOtherFileSystem, LmdbCopy } from './lmdb-copy.ts';
import { isDamageCode, lmdbErrorCode, lmdbErrorMessage } from './lmdb-error.ts';
import { SMALL_COMMIT_BYTES } from './options.ts';
import { packWrites, WriteBuffers } from './packed-writes.ts';
import type { ReaderPool } from './reader-pool.ts';
import {
  ANY_KEY,
  type Database,
  NO_KEY,
  type ReadFaults,
  type ReadOptions,
  withoutFragments,
} from './record-reader.ts';
import type { ScrubRecord } from './scrub-record.ts';
import { ScrubSchedule } from './scrub-schedule.ts';
import type { ScrubStep } from './scrubber.ts';
import { UsedEnvironment } from './used-environment.ts';
import type { Answer, Failed, WriterRequest, WriterThread } from './writer-thread.ts';

/** If the file system has this much free space, that within the file is not worth asking for. */
const AMPLE_FREE_BYTES = 4 * 1024 ** 3;
/**
 * Long values are stored in fragments while the free pages exceed this share of those in use. Otherwise they get adjacent pages, which a
 * disk reads faster.
 */
const REUSABLE_SHARE_MAX = 1 / 16;

export interface LmdbParts {
  readonly file: string;
  readonly environment: Environment;
  readonly thread: WriterThread;
  readonly readers: ReaderPool;
  readonly scrub: ScrubRecord;
  readonly freeBytesMin: number;
  readonly diskShare: number;
  readonly notice: (message: string) => void;
}

interface Waiting {
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: Error) => void;
}

/**
 * Reads from the memory map on the calling thread. Another thread writes one commit after the other. It combines small commits that
 * wait, and if one of these is refused, all of them are.
 */
export class LmdbEngine implements Engine {
  readonly maxKeyBytes = MAX_KEY_BYTES;
  readonly poisonsBuffers = false;
  onFailure: ((error: DiskError) => void) | undefined;
  onScrubbed: ((records: number) => void) | undefined;
  isGarbage: (key: Uint8Array) => boolean = () => false;
  scrubPace: Pace = AT_ONCE;
  syncMs = 0;
  readonly ready: Promise<void>;
  readonly #file: string;
  readonly #diskShare: number;
  readonly #notice: LmdbParts['notice'];
  #used: UsedEnvironment;
  /** The environment that a copy has replaced. */
  #replaced: UsedEnvironment | undefined;
  #copy: LmdbCopy | undefined;
  readonly #thread: WriterThread;
  readonly #readers: ReaderPool;
  readonly #scrub: ScrubSchedule;
  readonly #freeBytesMin: number;
  #freePages = new FreePages();
  readonly #buffers = new WriteBuffers();
  /** The callers that wait for the thread's responses, in the order of their requests. */
  readonly #waiting: Waiting[] = [];
  /** Resolves when the newest commit has been packed and sent to the thread. */
  #packed: Promise<void> = Promise.resolve();
  #onDamage: ((damage: EngineDamage) => void) | undefined;
  /** The error after which nothing can be written any more. */
  #failure: DiskError | undefined;
  /** Single keys are read in one transaction until the next commit. lmdb-js would renew its own every millisecond, with a timer. */
  #present: ReadOptions | undefined;
  /** The free space outside the file when it was last measured. */
  #outsideBytes = Number.POSITIVE_INFINITY;
  #isDamaged = false;
  #isThreadAlive = true;
  #open = true;

  constructor(parts: LmdbParts) {
    const { file, environment, thread, readers, scrub, freeBytesMin } = parts;
    this.#file = file;
    this.#diskShare = parts.diskShare;
    this.#notice = parts.notice;
    this.#used = this.#toUse(environment);
    this.#thread = thread;
    this.#readers = readers;
    this.#freeBytesMin = freeBytesMin;
    this.#scrub = new ScrubSchedule(dirname(file), scrub, {
      step: (from, bytesMax) => this.#scrubStep(from, bytesMax),
      pace: (bytes) => this.scrubPace(bytes),
      isDamaged: () => this.#isDamaged,
      isCold: () => this.isCold,
      onPass: (count) => this.onScrubbed?.(count),
    });
    this.ready = this.#answer();
    const { worker } = thread;
    worker.on('message', (answer: Answer) => this.#take(answer));
    worker.on('error', (error) => this.#onThreadEnd(String(error)));
    worker.on('exit', () => this.#onThreadEnd('the writer thread has ended'));
  }

  #toUse(environment: Environment): UsedEnvironment {
    const faults: ReadFaults = {
      unreadable: (key, error) =>
        this.#unreadable(key, lmdbErrorCode(error), lmdbErrorMessage(error)),
      damaged: (key, reason, isOneRecord) => this.#damaged(key, reason, isOneRecord),
    };
    const present = () => {
      const { reader, digests } = this.#used;
      return { reader, digests, options: this.#readPresent() };
    };
    return new UsedEnvironment(environment, { faults, present, isOpen: () => this.#open });
  }

  get #records(): Database {
    return this.#used.records;
  }

  get onDamage(): ((damage: EngineDamage) => void) | undefined {
    return this.#onDamage;
  }

  set onDamage(listener: ((damage: EngineDamage) => void) | undefined) {
    this.#onDamage = listener;
    if (listener) this.#scrub.start();
  }

  get scrub(): ScrubStatus {
    return this.#scrub.status;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#check();
    return this.#used.reader.get(key, this.#readPresent());
  }

  #readPresent(): ReadOptions {
    this.#present ??= { transaction: this.#beginRead() };
    return this.#present;
  }

  range(range: Range): Cursor {
    this.#check();
    return this.#used.reader.range(range, undefined, () => this.#check());
  }

  get isCold(): boolean {
    return this.#readers.isCold;
  }

  fetch(wanted: Wanted, done: () => void): void {
    this.#readers.fetch(wanted, done);
  }

  snapshot(): EngineSnapshot {
    this.#check();
    return this.#used.snapshot(this.#beginRead());
  }

  #beginRead(): Transaction {
    try {
      return this.#records.useReadTransaction();
    } catch (error) {
      throw this.#unreadable(NO_KEY, lmdbErrorCode(error), lmdbErrorMessage(error));
    }
  }

  #endPresent(): void {
    this.#present?.transaction.done();
    this.#present = undefined;
  }

  /** A commit becomes visible and durable at the same moment. */
  commit(writes: Iterable<Write>): Commit {
    return this.#inOrder(() => this.#pack(writes));
  }

  commitStored(keys: readonly Uint8Array[], span?: Span): Commit {
    return this.#inOrder(async () => {
      await this.#checkRoom();
      if (this.#failure) throw this.#failure;
      const durable = this.#answer();
      this.#thread.send({ kind: 'stored', keys, span, inFragments: this.#needsFragments() }, []);
      return { durable };
    });
  }

  #needsFragments(): boolean {
    const { usage } = this;
    if (!usage) return false;
    return usage.reusableBytes > Math.min(REUSABLE_SHARE_MAX * usage.usedBytes, this.#outsideBytes);
  }

  async deleteFirst(wanted: WantedRange): Promise<Deleted> {
    const { keys, bytes } = wanted;
    const { from, to } = withoutFragments(wanted);
    // A key may be a view of a slab, which would be copied to the thread as a whole.
    const range = { from: new Uint8Array(from), to: new Uint8Array(to), keys, bytes };
    const answer = await this.#ask({ kind: 'delete', range });
    if (answer.kind === 'failed') throw await this.#refusal(answer);
    invariant(answer.kind === 'deleted', `a deletion was answered with ${answer.kind}`);
    return answer.deleted;
  }

  copyObstacle(): string | undefined {
    return copyObstacle(dirname(this.#file));
  }

  async copyRoom(neighbour: string): Promise<CopyRoom> {
    const directory = dirname(this.#file);
    const sharers = Math.round(1 / this.#diskShare);
    return {
      freeBytes: await freeBytes(directory),
      sharers,
      isApart: await isOnOtherFileSystem(directory, neighbour),
    };
  }

  beginCopy(): EngineCopy {
    this.#check();
    this.#copy = new LmdbCopy({
      directory: dirname(this.#file),
      ask: (order) => this.#ask(order),
      use: async (environment) => {
        this.#replaced = this.#used;
        this.#used = this.#toUse(environment);
        this.#freePages = new FreePages();
        await Promise.all([
          this.#readers.onReplaced(),
          this.#open ? this.#replaced.closeAfterSnapshots() : this.#replaced.close(),
        ]);
      },
      isOpen: () => this.#open,
      notice: this.#notice,
    });
    return this.#copy;
  }

  async #scrubStep(from: Uint8Array, bytesMax: number): Promise<ScrubStep> {
    const answer = await this.#ask({ kind: 'scrub', from, bytesMax });
    if (answer.kind === 'failed') throw this.#unreadable(NO_KEY, answer.code, answer.message);
    invariant(answer.kind === 'scrubbed', `a step of the scrub was answered with ${answer.kind}`);
    return answer.step;
  }

  #ask(order: WriterRequest): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.#inOrder(async () => {
        if (this.#failure) throw this.#failure;
        this.#expect({ resolve, reject });
        this.#thread.send(order, []);
        return { durable: Promise.resolve() };
      }).durable.catch(reject);
    });
  }

  /** Calls `handOver`, which sends a request to the thread, when all earlier commits have been sent. */
  #inOrder(handOver: () => Promise<{ readonly durable: Promise<void> }>): Commit {
    this.#check();
    const handedOver = this.#packed.then(handOver);
    this.#packed = handedOver.then(
      () => {},
      () => {},
    );
    const durable = handedOver.then((order) => order.durable);
    durable.catch(() => {});
    return { visible: durable, durable };
  }

  async freeSpace(): Promise<number> {
    const free = Math.floor(this.#diskShare * (await freeBytes(dirname(this.#file))));
    this.#outsideBytes = free;
    const stats = free < AMPLE_FREE_BYTES ? this.#stats() : undefined;
    return stats ? free + this.#freePages.freeSpace(stats) : free;
  }

  get usage(): EngineUsage | undefined {
    const stats = this.#stats();
    return stats && usageOf(stats);
  }

  #stats(): PageStats | undefined {
    if (!this.#open || this.#failure) return undefined;
    try {
      return { ...this.#records.getStats(), digests: this.#used.digests.getStats() };
    } catch (error) {
      this.#unreadable(NO_KEY, lmdbErrorCode(error), lmdbErrorMessage(error));
      return undefined;
    }
  }

  async close(): Promise<void> {
    if (!this.#open) return;
    this.#open = false;
    this.#endPresent();
    await Promise.all([this.#scrub.stop(), this.#readers.close()]);
    await this.#packed;
    if (this.#isThreadAlive) {
      const closed = this.#answer();
      this.#thread.send({ kind: 'close' }, []);
      await closed;
    }
    await Promise.all([this.#used.close(), this.#replaced?.close()]);
    await this.#copy?.end().catch(() => {});
    if (!this.#failure) await endCleanly(dirname(this.#file)).catch(() => {});
  }

  /** Handles a failed read. The caller throws the result. */
  #unreadable(key: Uint8Array, code: number | undefined, reason: string): Error {
    return isDamageCode(code) ? this.#damaged(key, reason) : this.#fail(reason);
  }

  /** Reports damage; see `OnDamage`. The caller throws the result. */
  #damaged(key: Uint8Array, reason: string, isOneRecord = false): EngineDamagedError {
    const damage = { file: this.#file, key: owningKey(key).slice(), reason };
    if (isOneRecord && this.isGarbage(owningKey(key))) return new EngineDamagedError(damage);
    this.#isDamaged = true;
    writeDamageNote(dirname(this.#file), damageText(damage));
    this.#onDamage?.(damage);
    return new EngineDamagedError(damage);
  }

  async #pack(writes: Iterable<Write>): Promise<{ readonly durable: Promise<void> }> {
    let durable: Promise<void> | undefined;
    const send = (
      chunk: Uint8Array<ArrayBuffer> | undefined,
      isLast: boolean,
      isAborted = false,
    ) => {
      if (this.#failure) throw this.#failure;
      durable ??= this.#answer();
      const transfer = chunk ? [chunk.buffer] : [];
      const inFragments = (chunk?.length ?? 0) > FRAGMENT_BYTES && this.#needsFragments();
      this.#thread.send({ kind: 'part', chunk, isLast, isAborted, inFragments }, transfer);
    };
    try {
      await packWrites(writes, this.#buffers, async (chunk, isLast) => {
        if (!durable && (!isLast || chunk.length > SMALL_COMMIT_BYTES)) {
          await this.#checkRoom().catch((error) => {
            this.#buffers.give(chunk.buffer);
            throw error;
          });
        }
        send(chunk, isLast);
      });
    } catch (error) {
      if (durable && !this.#failure) {
        send(undefined, true, true);
        await durable.catch(() => {});
      }
      throw error;
    }
    // The promise is wrapped, since it would be awaited here otherwise.
    return { durable: durable as Promise<void> };
  }

  /** Refuses a large commit if there is nearly no free space, since other files of the node need space as well. */
  async #checkRoom(): Promise<void> {
    const free = await this.freeSpace();
    if (free >= this.#freeBytesMin) return;
    const needed = `${this.#freeBytesMin} bytes free, and there are ${free}`;
    throw new DiskError('full', `${this.#file}: a large commit needs ${needed}`);
  }

  /** Returns a promise for the next response, which rejects if that is a refusal. */
  #answer(): Promise<void> {
    return new Promise((resolve, reject) => {
      const take = (answer: Answer) => {
        if (answer.kind === 'failed') void this.#refusal(answer).then(reject);
        else resolve();
      };
      this.#expect({ resolve: take, reject });
    });
  }

  /** The process stays alive until the response has arrived. */
  #expect(waiting: Waiting): void {
    this.#thread.worker.ref();
    this.#waiting.push(waiting);
  }

  #take(answer: Answer): void {
    switch (answer.kind) {
      case 'free':
        this.#buffers.give(answer.buffer);
        return;
      case 'damaged':
        this.#damaged(answer.key, answer.reason, answer.isOneRecord);
        return;
      case 'replaced':
        this.#endPresent();
        this.#copy?.onReplaced();
        this.#records.resetReadTxn();
        break;
      case 'copied':
      case 'scrubbed':
      case 'closed':
        break;
      default:
        // An earlier read of this turn may have opened an older view.
        this.#endPresent();
        this.#records.resetReadTxn();
        this.#readers.committed();
    }
    if (answer.kind === 'committed') this.syncMs = answer.syncMs;
    const { resolve } = this.#waiting.shift() as Waiting;
    if (this.#waiting.length === 0) this.#thread.worker.unref();
    resolve(answer);
  }

  /** Returns the reason why a commit failed. */
  async #refusal({ code, message }: Failed): Promise<Error> {
    if (isDamageCode(code)) return this.#damaged(NO_KEY, message);
    // If LMDB could not write a meta page, it refuses everything from then on, and every read fails.
    try {
      this.#records.getBinaryFast(ANY_KEY);
    } catch (error) {
      return this.#unreadable(
        ANY_KEY,
        lmdbErrorCode(error),
        `${lmdbErrorMessage(error)}, after: ${message}`,
      );
    }
    const full = await isFull(code, dirname(this.#file));
    return new DiskError(full ? 'full' : 'failed', `${this.#file}: ${message}`);
  }

  /** Records that nothing can be read or written any more although the data on the disk is intact. The caller throws the result. */
  #fail(message: string): DiskError {
    const isFirst = this.#failure === undefined;
    this.#failure ??= new DiskError('failed', `${this.#file}: ${message}`);
    if (isFirst) this.onFailure?.(this.#failure);
    return this.#failure;
  }

  #onThreadEnd(message: string): void {
    this.#isThreadAlive = false;
    if (!this.#open) return;
    const failure = this.#fail(message);
    for (const { reject } of this.#waiting.splice(0)) reject(failure);
  }

  #check(): void {
    if (!this.#open) throw new InvariantError('the engine is closed');
  }
}

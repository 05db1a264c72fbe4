// The program of the writer thread. It is bundled into a text (programs/), and no module imports it.
import { createRequire } from 'node:module';
import {
  type MessagePort,
  parentPort,
  receiveMessageOnPort,
  workerData,
} from 'node:worker_threads';
import { SAMPLE_MS, WatchdogSampler } from '../watchdog/index.ts';
import { CopyWriter, type CopyWriterOptions } from './copy-writer.ts';
import type { OnDamage } from './digests.ts';
import { anyCodeOf } from './lmdb-error.ts';
import { BUFFERS_MAX, ENVIRONMENT, SMALL_COMMIT_BYTES } from './options.ts';
import { ThreadCounters } from './thread-counters.ts';
import type { ThreadDatabase } from './thread-database.ts';
import { yieldToMainThread } from './thread-priority.ts';
import type { Answer, Part, WriterData, WriterRequest } from './writer-thread.ts';
import { WrittenDatabase } from './written-database.ts';

const NICENESS = 5;
const PORT = parentPort as MessagePort;
const DATA = workerData as WriterData;
const sampler = DATA.watchdog && new WatchdogSampler(DATA.watchdog);

/**
 * Executes the requests of the main thread, which thus neither inserts into the tree nor waits for the disk. Each commit is a
 * synchronous transaction, which is durable when it returns. Small commits that arrive during another one share a transaction.
 */
class Writer {
  #database: WrittenDatabase;
  #copying: CopyWriterOptions;
  #copy: CopyWriter | undefined;
  /** The database that a copy has replaced, until the main thread has closed it. */
  #replaced: WrittenDatabase | undefined;
  readonly #sent: Int32Array;
  readonly #counters = new ThreadCounters();
  /** The number of requests that were received. */
  #received = 0;

  constructor({ lmdb, directory, sent }: WriterData) {
    const { open } = createRequire(lmdb)(lmdb) as { open(options: object): ThreadDatabase };
    const openAt = (path: string) => open({ ...ENVIRONMENT, path });
    const root = openAt(directory);
    const onDamage: OnDamage = (key, reason, isOneRecord = false) =>
      postAnswer({ kind: 'damaged', key: Uint8Array.from(key), reason, isOneRecord });
    const isAwaited = () => ((Atomics.load(sent, 0) - this.#received) | 0) > 0;
    this.#database = new WrittenDatabase(root, directory, onDamage, isAwaited);
    this.#copying = {
      directory,
      root,
      original: this.#database,
      open: openAt,
      onDamage,
      isAwaited,
    };
    this.#sent = sent;
  }

  onOrder(first: WriterRequest): void {
    this.#received++;
    const together: Part[] = [];
    let order: WriterRequest | undefined = first;
    while (order && isSmall(order)) {
      together.push(order);
      order = together.length === BUFFERS_MAX ? undefined : this.#receive();
    }
    if (together.length > 0) this.#commitTogether(together);
    if (order) this.#take(order);
    this.#copy?.afterCommit();
  }

  #take(order: WriterRequest): void {
    const database = this.#database;
    if (order.kind === 'part') {
      postAnswer(this.#commit(order));
    } else if (order.kind === 'stored') {
      const { keys, span, inFragments } = order;
      postAnswer(this.#transaction(() => database.writeStored(keys, span, inFragments)));
    } else if (order.kind === 'delete') {
      postAnswer(orFailed(() => ({ kind: 'deleted', deleted: database.deleteFirst(order.range) })));
    } else if (order.kind === 'scrub') {
      postAnswer(
        orFailed(() => ({ kind: 'scrubbed', step: database.scrub(order.from, order.bytesMax) })),
      );
    } else if (order.kind === 'copy-step') {
      postAnswer(
        orFailed(() => ({ kind: 'copied', step: this.#begunCopy().step(order.bytesMax) })),
      );
    } else if (order.kind === 'copy-replace') {
      postAnswer(this.#replace());
    } else if (order.kind === 'copy-end') {
      this.#endCopy();
      postAnswer({ kind: 'done' });
    } else {
      this.#endCopy();
      void database.close().then(() => {
        postAnswer({ kind: 'closed' });
        PORT.close();
      });
    }
  }

  #begunCopy(): CopyWriter {
    this.#copy ??= new CopyWriter(this.#copying);
    return this.#copy;
  }

  #replace(): Answer {
    const copy = this.#begunCopy();
    const answer = orFailed(() => {
      copy.rename();
      return { kind: 'replaced' };
    });
    if (answer.kind === 'failed') return answer;
    // An error ends the thread, and with it the engine (L1).
    copy.finish();
    this.#replaced = this.#database;
    this.#database = copy.database;
    this.#copying = { ...this.#copying, root: copy.root, original: copy.database };
    this.#copy = undefined;
    return answer;
  }

  /** The library closes an environment within the call, since all its transactions are synchronous. */
  #endCopy(): void {
    void this.#copy?.discard();
    void this.#replaced?.close();
    this.#copy = undefined;
    this.#replaced = undefined;
  }

  #receive(): WriterRequest | undefined {
    const order = receiveMessageOnPort(PORT)?.message as WriterRequest | undefined;
    if (order) this.#received++;
    return order;
  }

  /** Returns the next part of the commit in progress. */
  #nextPart(): Part {
    for (;;) {
      const seen = Atomics.load(this.#sent, 0);
      const order = this.#receive();
      // The main thread may get stuck between two parts, and no timer fires here.
      sampler?.poll();
      if (!order) Atomics.wait(this.#sent, 0, seen, SAMPLE_MS);
      else if (order.kind === 'part') return order;
      else throw new Error(`${order.kind} in the middle of a commit`);
    }
  }

  /**
   * Commits several requests in one transaction, with one wait for the disk. All get the same response, since nothing is tried again
   * after an error of the disk.
   */
  #commitTogether(orders: readonly Part[]): void {
    const chunks = orders.flatMap(({ chunk }) => chunk ?? []);
    const answer = this.#transaction(() => {
      for (const { chunk, inFragments } of orders)
        if (chunk) this.#database.writeChunk(chunk, inFragments);
    }, orders.length);
    for (const _ of orders) postAnswer(answer);
    for (const { buffer } of chunks) postAnswer({ kind: 'free', buffer }, [buffer]);
  }

  #commit(first: Part): Answer {
    let part = first;
    /** Consumes every part of the commit before responding, even after an error. */
    const each = (use: (chunk: Uint8Array) => void) => {
      for (;;) {
        const { chunk } = part;
        if (chunk) {
          try {
            use(chunk);
          } finally {
            part = { ...part, chunk: undefined };
            postAnswer({ kind: 'free', buffer: chunk.buffer }, [chunk.buffer]);
          }
        }
        if (part.isLast) return;
        part = this.#nextPart();
      }
    };
    const answer = this.#transaction(() => {
      each((chunk) => this.#database.writeChunk(chunk, part.inFragments));
      if (part.isAborted) throw new Error('aborted');
    });
    if (answer.kind === 'failed') each(() => {});
    return answer;
  }

  /** The commits that share the transaction also share its wait for the disk. */
  #transaction(write: () => void, commits = 1): Answer {
    return orFailed(() => {
      let writtenAt = 0;
      this.#database.transaction(() => {
        write();
        writtenAt = this.#counters.blockedMs();
      });
      const syncMs = Math.max(0, this.#counters.blockedMs() - writtenAt) / commits;
      return { kind: 'committed', syncMs };
    });
  }
}

/**
 * Whether the request is a complete small commit. Large commits are not combined, so that they do not make others fail if the disk
 * is full.
 */
function isSmall(order: WriterRequest): order is Part {
  return (
    order.kind === 'part' &&
    order.isLast &&
    !order.isAborted &&
    (order.chunk?.length ?? 0) <= SMALL_COMMIT_BYTES
  );
}

function orFailed(work: () => Answer): Answer {
  try {
    return work();
  } catch (error) {
    return { kind: 'failed', code: anyCodeOf(error), message: String(error) };
  }
}

function postAnswer(answer: Answer, transfer: ArrayBuffer[] = []): void {
  PORT.postMessage(answer, transfer);
}

yieldToMainThread(NICENESS);
const writer = new Writer(DATA);
if (sampler) setInterval(() => sampler.poll(), SAMPLE_MS).unref();
PORT.on('message', (order: WriterRequest) => writer.onOrder(order));
postAnswer({ kind: 'ready' });

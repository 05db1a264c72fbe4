import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import type { CopyStep, Deleted, Span, WantedRange } from '../../storage/engine/index.ts';
import { programText } from '../programs/index.ts';
import type { WatchdogData } from '../watchdog/index.ts';
import type { ScrubStep } from './scrubber.ts';

export interface Part {
  readonly kind: 'part';
  readonly chunk: Uint8Array<ArrayBuffer> | undefined;
  readonly isLast: boolean;
  readonly isAborted: boolean;
  readonly inFragments: boolean;
}

/**
 * The requests to the thread. A commit consists of one or more parts, as `packWrites` made them, and `isAborted` cancels it.
 * `stored` commits the writes that are stored in values of the database. `delete` commits the deletion of the beginning of a range. `scrub` is one step of the search for damage.
 * With `inFragments`, long values are stored as fragments.ts describes.
 */
export type WriterRequest =
  | Part
  | {
      readonly kind: 'stored';
      readonly keys: readonly Uint8Array[];
      readonly span: Span | undefined;
      readonly inFragments: boolean;
    }
  | { readonly kind: 'delete'; readonly range: WantedRange }
  | { readonly kind: 'scrub'; readonly from: Uint8Array; readonly bytesMax: number }
  | CopyRequest
  | { readonly kind: 'close' };

/** The methods of `EngineCopy`. They are answered with `copied`, `replaced` and `done`. A failure concerns only the copy. */
export type CopyRequest =
  | { readonly kind: 'copy-step'; readonly bytesMax: number }
  | { readonly kind: 'copy-replace' | 'copy-end' };

/**
 * The responses of the thread. `ready` comes first. `free` returns a buffer, and `damaged` reports a record.
 * All others respond to the requests, in order. Codes are those of LMDB.
 */
export type Answer =
  | { readonly kind: 'ready' | 'done' | 'replaced' | 'closed' }
  | { readonly kind: 'committed'; readonly syncMs: number }
  | { readonly kind: 'copied'; readonly step: CopyStep }
  | Failed
  | { readonly kind: 'deleted'; readonly deleted: Deleted }
  | { readonly kind: 'free'; readonly buffer: ArrayBuffer }
  | {
      readonly kind: 'damaged';
      readonly key: Uint8Array;
      readonly reason: string;
      readonly isOneRecord: boolean;
    }
  | { readonly kind: 'scrubbed'; readonly step: ScrubStep };

export interface Failed {
  readonly kind: 'failed';
  readonly code: number | undefined;
  readonly message: string;
}

/** Sends requests to the thread, also during a commit. */
export interface WriterThread {
  readonly worker: Worker;
  send(order: WriterRequest, transfer: readonly ArrayBuffer[]): void;
}

export interface WriterData {
  /** The path of the library. */
  readonly lmdb: string;
  readonly directory: string;
  /** The number of requests that were sent, so that the thread can wait for one within a transaction. */
  readonly sent: Int32Array;
  readonly watchdog: WatchdogData | undefined;
}

/** Starts the thread that writes. Its first response is `ready`. */
export function startWriterThread(directory: string, watchdog?: WatchdogData): WriterThread {
  const sent = new Int32Array(new SharedArrayBuffer(4));
  const lmdb = createRequire(import.meta.url).resolve('lmdb');
  const workerData: WriterData = { lmdb, directory, sent, watchdog };
  // With an inherited `--input-type=module`, the text would be run as an ES module.
  const worker = new Worker(programText('writer'), { eval: true, workerData, execArgv: [] });
  return {
    worker,
    send: (order, transfer) => {
      worker.postMessage(order, transfer);
      Atomics.add(sent, 0, 1);
      Atomics.notify(sent, 0);
    },
  };
}

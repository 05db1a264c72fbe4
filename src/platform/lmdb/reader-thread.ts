import { Worker } from 'node:worker_threads';
import { programText } from '../programs/index.ts';
import { pathOfKoffi } from '../system/index.ts';

export interface ReaderData {
  readonly file: string;
  readonly memory: SharedArrayBuffer;
  readonly thread: number;
  readonly koffi: string | undefined;
}

/** Starts a thread that takes jobs from the slots until it retires or is terminated. It sends `ready` first, and `done` when there are results. */
export function startReaderThread(file: string, memory: SharedArrayBuffer, thread: number): Worker {
  const workerData: ReaderData = { file, memory, thread, koffi: pathOfKoffi() };
  // The options of the process may load code into each thread, which this one does not need.
  const options = { eval: true, workerData, execArgv: [], env: {} };
  const resourceLimits = { maxYoungGenerationSizeMb: 1 };
  return new Worker(programText('reader'), { ...options, resourceLimits });
}

import { closeSync, fstatSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { constants, setPriority } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import type * as Koffi from 'koffi';
import { stayWarm, trimHeapRegularly } from '../system/index.ts';

/** What a worker is told together with its program. */
export interface WorkerStart {
  readonly isLowest: boolean;
  readonly koffi: string | undefined;
}

const SCHED_IDLE = 5;

/** The main function of a worker. `serve` gets the function that sends to the node, and returns the one that receives. */
export function serveNode(
  serve: (send: (message: object) => void) => (message: unknown) => void,
): void {
  const { isLowest, koffi } = Reflect.get(globalThis, 'workerStart') as WorkerStart;
  process.title = 'flotilla worker';
  // Terminals and supervisors send these to all processes of a group. The node decides when its workers end.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
  process.on('disconnect', () => process.exit());
  if (process.platform !== 'win32') closeInheritedFiles();
  if (isLowest && process.platform === 'linux') lowerAllThreads(koffi);
  // Helper threads of the same priority would only be waited for.
  setFlagsFromString('--no-parallel-scavenge');
  stayWarm();
  trimHeapRegularly(koffi);
  process.on(
    'message',
    serve((message) => process.send?.(message)),
  );
}

/** LMDB leaves its file open across `exec`. The space of a file that a compaction replaces would stay in use. */
function closeInheritedFiles(): void {
  for (const fd of readdirSync('/dev/fd').map(Number)) {
    try {
      if (fstatSync(fd).isFile()) closeSync(fd);
    } catch {
      // This one was the directory itself.
    }
  }
}

/**
 * On Linux, each thread has its own priority. A thread of the idle class is interrupted as soon as another one wakes, which a high nice value
 * does not achieve. Node.js cannot set that class, so it needs the optional package koffi.
 */
function lowerAllThreads(koffi: string | undefined): void {
  try {
    const threads = readdirSync('/proc/self/task').map(Number);
    for (const thread of threads) setPriority(thread, constants.priority.PRIORITY_LOW);
    if (!koffi) return;
    const { load } = createRequire(koffi)(koffi) as typeof Koffi;
    const setScheduler = load(null).func('int sched_setscheduler(int, int, const void *)');
    for (const thread of threads) setScheduler(thread, SCHED_IDLE, new Int32Array(16));
  } catch {
    // The worker keeps the priority that it has got so far.
  }
}

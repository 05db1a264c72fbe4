import { type ChildProcess, spawn } from 'node:child_process';
import { constants, setPriority } from 'node:os';
import type { Workers } from '../../base/ports/index.ts';
import { programText } from '../programs/index.ts';
import { pathOfKoffi } from '../system/index.ts';
import { setImmediate, setTimeout } from '../timers/index.ts';
import type { WorkerStart } from './worker-process.ts';

/** The program is too long for an argument, and comes as the first message. */
const LOADER =
  "process.once('message', ({ text, start }) => { globalThis.workerStart = start; require('node:vm').runInThisContext(text, 'flotilla-worker'); })";
/** The end of what a worker has printed is kept for the report of its death. */
const OUTPUT_LENGTH_MAX = 2_000;

/** The heap of a worker would otherwise grow to four times its live data, which is beyond `WORKER_BYTES`. */
const HEAP_FLAGS = ['--max-semi-space-size=8', '--heap-growing-percent=40'];
/** The time that a node may take to stop after a signal to its group. */
const STOP_MS = 10_000;

const running = new Set<ChildProcess>();

export function workerProcessIds(): number[] {
  return [...running].flatMap(({ pid }) => pid ?? []);
}

export const nodeWorkers: Workers = {
  // This much takes the event loop about as long as it takes to start a process.
  worthBytes: 512 * 1024,

  start(priority, handler) {
    let child: ChildProcess | undefined;
    let isOver = false;
    let output = '';
    const end = (reason: string) => {
      if (isOver) return;
      kill();
      handler.onExit(`${reason} ${/^.*Error.*$/im.exec(output)?.[0] ?? ''}`.trim());
    };
    const kill = () => {
      isOver = true;
      if (!child) return;
      running.delete(child);
      child.kill('SIGKILL');
    };
    // A message that cannot be written is followed by the exit.
    const send = (message: object) => void (child?.connected && child.send(message, () => {}));
    try {
      child = spawnWorker();
      running.add(child);
      child.stderr?.setEncoding('utf8').on('data', (text: string) => {
        output = (output + text).slice(-OUTPUT_LENGTH_MAX);
      });
      child.on('message', (message) => isOver || handler.onMessage(message));
      child.on('error', (error) => end(error.message));
      child.on('close', (code, signal) => {
        // It was sent to the node too, before the worker could ignore it. A node that is stopping kills its workers by then.
        const isOfGroup = signal === 'SIGINT' || signal === 'SIGTERM';
        setTimeout(() => end(signal ?? `exit code ${code}`), isOfGroup ? STOP_MS : 0).unref();
      });
      const isLowest = priority === 'lowest';
      if (isLowest && child.pid) setPriority(child.pid, constants.priority.PRIORITY_LOW);
      const start: WorkerStart = { isLowest, koffi: pathOfKoffi() };
      send({ text: programText('worker'), start });
    } catch (error) {
      setImmediate(() => end(String(error)));
    }
    return { send, kill };
  },
};

function spawnWorker(): ChildProcess {
  // The options of the node may load code or open a debugger. A worker needs none of its secrets.
  const { PATH, LD_LIBRARY_PATH, SystemRoot } = process.env;
  return spawn(process.execPath, [...HEAP_FLAGS, '--eval', LOADER], {
    env: { PATH, LD_LIBRARY_PATH, SystemRoot, ELECTRON_RUN_AS_NODE: '1' },
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    serialization: 'advanced',
    windowsHide: true,
  });
}

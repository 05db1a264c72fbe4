import { Worker, type WorkerOptions } from 'node:worker_threads';

export type Require = (name: string) => unknown;

/**
 * Starts a thread that calls `main` with `parts`. It gets the source text of these functions and not a file, so that it starts in the
 * same way from TypeScript, from compiled files, from bundles and in tests. None of them may refer to anything outside itself.
 */
export function startThread<Parts extends Record<string, (...values: never[]) => unknown>>(
  main: (require: Require, parts: Parts) => void,
  parts: Parts,
  options: WorkerOptions,
  niceness: number,
): Worker {
  const members = Object.entries(parts).map(([name, part]) => `${name}: ${part}`);
  // esbuild wraps inner functions in `__name`.
  const source = `const __name = (f) => f; (${yieldToMainThread})(require, ${niceness}); (${main})(require, { ${members.join(', ')} });`;
  return new Worker(source, { ...options, eval: true });
}

/**
 * If there are few processors, the main thread, which answers clients, goes first. On Linux, each thread has a priority of its own, which
 * begins as that of the process.
 */
function yieldToMainThread(require: Require, niceness: number): void {
  const { platform } = require('node:process') as { platform: string };
  const os = require('node:os') as {
    getPriority(): number;
    setPriority(pid: number, priority: number): void;
  };
  if (platform === 'linux') os.setPriority(0, Math.min(19, os.getPriority() + niceness));
}

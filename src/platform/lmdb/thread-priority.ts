import { getPriority, setPriority } from 'node:os';

/**
 * Gives the main thread, which serves clients, priority over the calling thread when processors are scarce. On Linux, each thread
 * has its own priority, which starts as that of the process.
 */
export function yieldToMainThread(niceness: number): void {
  if (process.platform === 'linux') setPriority(0, Math.min(19, getPriority() + niceness));
}

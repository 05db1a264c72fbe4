import { getPriority, setPriority } from 'node:os';

/**
 * If there are few processors, the main thread, which answers clients, goes before the calling one. On Linux, each thread has a priority of
 * its own, which begins as that of the process.
 */
export function yieldToMainThread(niceness: number): void {
  if (process.platform === 'linux') setPriority(0, Math.min(19, getPriority() + niceness));
}

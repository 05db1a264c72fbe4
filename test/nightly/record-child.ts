// While calls are recorded, each process that a test starts loads this first. It saves its calls regularly, since most nodes are killed.
import { isMainThread } from 'node:worker_threads';

const SAVE_EVERY_MS = 1_000;

if (isMainThread) {
  const { saveCalls } = await import('./record-calls.ts');
  setInterval(saveCalls, SAVE_EVERY_MS).unref();
}

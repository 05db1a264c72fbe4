// Builds the releases that the tier `all` runs, side by side, while the machine would otherwise wait for the network. Tests build any
// other one when they first need it.
import { isMainThread, Worker, workerData } from 'node:worker_threads';
import { BELOW_FLOOR, LAST_RELEASED, RELEASED, releasedTree } from './released.ts';

if (isMainThread) {
  for (const level of [LAST_RELEASED, BELOW_FLOOR] as const)
    new Worker(import.meta.filename, { workerData: RELEASED[level] });
} else releasedTree(workerData);

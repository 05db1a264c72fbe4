// Preloaded into a node by `--plant leak`: it retains 3 MiB more in every second.
import { isMainThread } from 'node:worker_threads';

const retained = [];
if (isMainThread) setInterval(() => retained.push(Buffer.alloc(3 << 20, 1)), 1000).unref();

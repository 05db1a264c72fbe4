/**
 * The port `Workers` on Node.js. A worker is a child process and not a thread, since threads share libuv's pool and the locks of the
 * allocator and of the memory map. The event loop would wait for one that holds such a lock and gets no processor time.
 *
 * `node-workers.ts` is the node's side, and `worker-process.ts` the worker's.
 */
export { nodeWorkers, workerProcessIds } from './node-workers.ts';
export { serveNode } from './worker-process.ts';

/**
 * Runs bulk work outside the event loop (Q4). A **routine** is a deterministic object that turns bytes into other bytes, such as the writer
 * of a sorted file. A job opens a **session** of it in a worker, and calls its methods. The routine has no ports. It calls its job for
 * whatever it needs from the world.
 *
 * In: the port `Workers`, and routines. Out: sessions. Assumed: a worker may be late, get no processor time, or die at any moment.
 * Promised: the node waits for a worker only in the calls of a session. These reject with `WorkerLostError` if the worker dies, or
 * falls behind the minimum rate of background work.
 *
 * `endpoint.ts` is one end of a session, `serve.ts` the worker's side, and `pool.ts` the node's.
 */
export {
  type Caller,
  type CallMessage,
  type Endpoint,
  type Methods,
  soleEndpoint,
} from './endpoint.ts';
export { Pipeline } from './pipeline.ts';
export { type Session, WorkerLostError, WorkerPool } from './pool.ts';
export { type Routine, type RoutineTable, serveRoutines } from './serve.ts';

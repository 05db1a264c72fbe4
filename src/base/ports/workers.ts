/** At the `lowest` priority, a worker gets only the processor time that nothing else wants. */
export type WorkerPriority = 'lowest' | 'usual';

export interface WorkerHandler {
  onMessage(message: unknown): void;
  /** The worker has died, or could not start. Nothing follows. */
  onExit(reason: string): void;
}

export interface Worker {
  /** Messages are copied as by `structuredClone`, and arrive in their order, however late. */
  send(message: object): void;
  /** Ends the worker at once. Its handler is not called any more. */
  kill(): void;
}

/** Starts workers, which run the routines of the node's jobs. A worker shares no memory, lock or thread with the node. */
export interface Workers {
  /** The size of the least work that is worth the start of a worker. */
  readonly worthBytes: number;
  /** The handler is never called within this call. */
  start(priority: WorkerPriority, handler: WorkerHandler): Worker;
}

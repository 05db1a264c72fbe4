/**
 * Background work: everything that must happen in the cluster without a request of a client. Each node works for the groups that it
 * leads. Every step is idempotent, so that a new leader resumes from the state of the groups.
 *
 * A new job is a subclass of `JobBase` in a file of its own, and a line in the table of start.ts. It gives its tasks to a
 * `JobRunner`, which owns pace, backoff, cancellation and progress. `RangeScanner` goes through the items of a table resumably.
 */
export { IndexFeeder } from './indexes/index-feeder.ts';
export type { JobContext } from './job-context.ts';
export type { LedGroup, LocalNode } from './local-node.ts';
export { ROUTINES } from './routines.ts';
export { ShardMover } from './shards/shard-mover.ts';
export { ShardReconciler } from './shards/shard-reconciler.ts';
export type { Jobs } from './start.ts';
export { type JobOptions, type JobProgress, startJobs } from './start.ts';

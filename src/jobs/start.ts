import { recordChanges, type Table, THRESHOLDS, type Thresholds } from '../controller/index.ts';
import { type ClusterClient, ControllerClient } from '../router/index.ts';
import { AddressKeeper } from './address-keeper.ts';
import { type FailureOptions, failureHandler } from './failures.ts';
import { IndexFeeder } from './index-feeder.ts';
import { IndexFiller } from './index-filler.ts';
import type { JobContext } from './job-context.ts';
import { LevelKeeper } from './level-keeper.ts';
import type { LocalNode } from './local-node.ts';
import { MemberKeeper } from './member-keeper.ts';
import { ResponseSweeper } from './response-sweeper.ts';
import { ShardBalancer } from './shard-balancer.ts';
import { ShardKeeper } from './shard-keeper.ts';
import { ShardMover } from './shard-mover.ts';
import { ShardSplitter } from './shard-splitter.ts';
import { TransactionKeeper } from './transaction-keeper.ts';

interface Job {
  /**
   * Compares the map with the node, and starts the work that is missing. Called when one of them
   * has changed, and every two seconds besides. `changed` has the tables of the map that are new to
   * the jobs; undefined: the job looks for everything that is still to be done.
   */
  run(changed?: readonly Table[]): void;
}

/** While the map changes often, the jobs look for all their work once in so many milliseconds. */
const COMPLETE_MS = 2_000;

/** All jobs, in the order in which they run. */
const JOBS: readonly (new (node: LocalNode, context: JobContext) => Job)[] = [
  ShardKeeper,
  ShardMover,
  ShardSplitter,
  ShardBalancer,
  IndexFeeder,
  IndexFiller,
  TransactionKeeper,
  ResponseSweeper,
  MemberKeeper,
  AddressKeeper,
  LevelKeeper,
];

export interface JobOptions extends FailureOptions {
  /** The sizes and loads at which shards are split and merged, if they differ from the defaults. */
  readonly resharding?: Partial<Thresholds> | undefined;
}

/** Starts the part of the background work that this node does. */
export function startJobs(
  node: LocalNode,
  client: ClusterClient,
  { resharding, ...options }: JobOptions,
): void {
  const context: JobContext = {
    client,
    controller: new ControllerClient(client),
    clock: client.clock,
    buggify: client.buggify,
    thresholds: { ...THRESHOLDS, ...resharding },
    notice: options.notice,
    failed: failureHandler(options),
  };
  const jobs = JOBS.map((Job) => new Job(node, context));
  let known: readonly Table[] = [];
  let completeAt = 0;
  node.onChange(() => {
    const { tables } = node.map;
    const now = client.clock.monotonic();
    const isComplete = tables === known || now >= completeAt;
    // The first map may have thousands of tables, in which nothing has changed.
    const changed = completeAt === 0 ? [] : recordChanges(known, tables).changed;
    known = tables;
    if (changed.length > 0) for (const job of jobs) job.run(changed);
    if (!isComplete) return;
    completeAt = now + COMPLETE_MS;
    for (const job of jobs) job.run();
  });
}

import type { Budgets } from '../../base/budgets/index.ts';
import type { EventLog } from '../../base/monitor/index.ts';
import type { Buggify, Clock } from '../../base/ports/index.ts';
import type { ClusterMap, Thresholds } from '../../state/controller/index.ts';
import type { Backups } from '../backups/index.ts';
import type { RegionLinks } from '../regions/index.ts';
import type { ClusterClient, ControllerClient } from '../router/index.ts';
import type { JobRunner } from './job-runner.ts';

/** Everything that jobs work with, apart from the node. */
export interface JobContext {
  readonly controller: ControllerClient;
  /** Asks the leaders of groups on other nodes. */
  readonly client: ClusterClient;
  readonly backups: Backups;
  /** Sends messages to other regions. */
  readonly links: RegionLinks;
  /** Says whether the cluster may write to its files in the backup store, and delete them. */
  readonly claim: { isDue(): boolean; keep(): Promise<void>; check(): Promise<ClusterMap> };
  readonly clock: Clock;
  /** The sizes and loads at which shards are split and merged. */
  readonly thresholds: Thresholds;
  /** The cores and the memory that the node may use. */
  readonly machine: { readonly cores: number; readonly budgets: Budgets };
  readonly buggify: Buggify;
  readonly events: EventLog;
  /** Each job has its own. */
  readonly runner: JobRunner;
}

import type { Thresholds } from '../controller/index.ts';
import type { Buggify, Clock } from '../ports/index.ts';
import type { ClusterClient, ControllerClient } from '../router/index.ts';

/** Everything that jobs work with, apart from the node. */
export interface JobContext {
  readonly controller: ControllerClient;
  /** Asks the leaders of groups on other nodes. */
  readonly client: ClusterClient;
  readonly clock: Clock;
  /** The sizes and loads at which shards are split and merged. */
  readonly thresholds: Thresholds;
  readonly buggify: Buggify;
  /** Tells an operator something, in one line. */
  readonly notice: (message: string) => void;
  /**
   * Called with an error that no job handles. A broken invariant or a failure of the node's own storage ends the process. Any other error
   * is reported to the operator, and the job tries again.
   */
  readonly failed: (error: unknown) => void;
}

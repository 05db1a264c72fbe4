import { supports } from '../../base/levels/index.ts';
import type { TableCall } from '../../state/controller/index.ts';
import type { ClusterClient } from './cluster-client.ts';
import { ControllerClient } from './controller-client.ts';
import type { Origin } from './types.ts';

/** Records retried table operations in the controller (S8). Data groups remember the calls on their items themselves. */
export class CallRegistry {
  readonly #client: ClusterClient;
  readonly #controller: ControllerClient;

  constructor(client: ClusterClient) {
    this.#client = client;
    this.#controller = new ControllerClient(client);
  }

  /** Whether all nodes can remember retried calls. */
  get isSupported(): boolean {
    return supports(this.#client.cluster.map.level, 'late-attempts');
  }

  /** Whether {@link isSupported} can be trusted. See `ClusterClient`. */
  checkLevel(): boolean {
    return this.#client.checkLevel();
  }

  /** See `ClusterClient`. */
  learnLevel(): Promise<boolean> {
    return this.#client.learnLevel();
  }

  /**
   * Whether an attempt is known to be neither fenced nor superseded. Commands to the controller need not ask, but changes in a backup store or
   * in another region do.
   */
  async mayProceed(origin: Origin): Promise<boolean> {
    if (origin.tableCall && !(await this.#controller.command({ kind: 'check-call' }, origin)))
      return false;
    return !origin.isFenced?.();
  }

  /**
   * Must be called before a retry gets its response. Resolves with false if the controller has not confirmed it. After an error, later attempts
   * stay possible, since clients choose which errors they retry.
   */
  async finish({ token, attempt }: TableCall, hasSucceeded: boolean): Promise<boolean> {
    const upTo = hasSucceeded ? undefined : attempt;
    const time = this.#client.timeOfDay();
    const outcome = await this.#controller.command({ kind: 'finish-call', token, upTo, time });
    return outcome?.kind === 'done';
  }
}

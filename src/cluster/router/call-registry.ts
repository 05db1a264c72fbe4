import type { ClusterClient } from './cluster-client.ts';
import { ControllerClient } from './controller-client.ts';
import type { AttemptOnTable, Origin } from './types.ts';

/** Records retried table operations in the controller (S8, S10). Data groups remember the calls on their items themselves. */
export class CallRegistry {
  readonly #client: ClusterClient;
  readonly #controller: ControllerClient;
  readonly #isLocal: boolean;

  /** A local cluster has no defence against late attempts, since tests have breakpoints and fixed invocation ids. */
  constructor(client: ClusterClient) {
    this.#client = client;
    this.#controller = new ControllerClient(client);
    this.#isLocal = client.isLocal;
  }

  /** Whether retried calls are remembered, so that their late attempts are refused. */
  get isSupported(): boolean {
    return !this.#isLocal;
  }

  /**
   * Whether an attempt is known to be neither fenced, superseded nor repeated. Commands to the controller need not ask, but changes in a
   * backup store or in another region do.
   */
  async mayProceed(origin: Origin): Promise<boolean> {
    if (origin.tableCall && !(await this.#controller.command({ kind: 'check-call' }, origin)))
      return false;
    return !origin.isFenced?.();
  }

  /**
   * Must be called before a retry gets its response, and tells it the receipt of another attempt. Resolves with false if the controller has not
   * confirmed it. After an error, later attempts stay possible, since clients choose which errors they retry.
   */
  async finish(call: AttemptOnTable, hasSucceeded: boolean): Promise<boolean> {
    const { token, attempt } = call;
    const outcome = await this.#controller.command({
      kind: 'finish-call',
      token,
      attempt,
      upTo: hasSucceeded ? undefined : attempt,
      ...(this.#isLocal && { isLocal: true }),
      time: this.#client.timeOfDay(),
    });
    if (outcome?.kind !== 'repeated') return outcome?.kind === 'done';
    call.onReceipt(outcome.receipt);
    // The next request to this node must find the change.
    return (await this.#client.refreshMap()) !== undefined;
  }
}

/** The origin of a command that is not the last one of its call, and therefore leaves no receipt. */
export function asStep(origin: Origin | undefined): Origin {
  const tableCall = origin?.tableCall && { ...origin.tableCall, completes: undefined };
  return { ...origin, tableCall };
}

/** The origin of a command whose receipt has this note. */
export function withReceiptNote(origin: Origin | undefined, note: string): Origin {
  const call = origin?.tableCall;
  return { ...origin, tableCall: call?.completes ? { ...call, completes: { note } } : call };
}

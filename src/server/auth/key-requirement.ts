import { wait } from '../../base/ports/index.ts';
import type { Node } from '../../cluster/node/index.ts';
import type { ClusterClient } from '../../cluster/router/index.ts';

/** For this long after its start, a node that knows its cluster as open waits for the controller. Data is served without it (C4). */
const START_WAIT_MS = 3_000;

/**
 * Decides whether a node refuses unsigned requests: it does if it runs with `--auth`, or if its cluster requires keys (A12). The cluster may
 * have begun to require them before the node joined, or while it was down, so the node asks the controller before it serves anybody.
 */
export class KeyRequirement {
  readonly #node: Pick<Node, 'requiresKeys'>;
  readonly #client: ClusterClient;
  readonly #hasAuth: boolean;
  /** Undefined if the node has never had a map, so that only the controller can tell. */
  readonly #patience: Promise<void> | undefined;
  #isSettled = false;
  #asking: Promise<void> | undefined;

  constructor(
    node: Pick<Node, 'requiresKeys' | 'onChange' | 'map'>,
    client: ClusterClient,
    hasAuth: boolean,
  ) {
    this.#node = node;
    this.#client = client;
    this.#hasAuth = hasAuth;
    if (hasAuth) return;
    if (node.requiresKeys !== undefined)
      this.#patience = wait(client.clock, START_WAIT_MS).then(() => {
        this.#isSettled = true;
      });
    // The controller may be gone by the time of the first request.
    node.onChange(() => {
      if (!this.#isSettled && node.map.number > 0) void this.#ask();
    });
  }

  get isRequired(): boolean {
    return this.#hasAuth || this.#node.requiresKeys === true;
  }

  /** Undefined if {@link isRequired} can be relied on. Otherwise it resolves with whether that is so after a bounded wait. */
  settled(): Promise<boolean> | undefined {
    if (this.#isSettled || this.isRequired) return undefined;
    const asked = this.#ask();
    return Promise.race([asked, this.#patience ?? asked]).then(
      () => this.#isSettled || this.isRequired,
    );
  }

  #ask(): Promise<void> {
    this.#asking ??= this.#client.refreshMap().then((newest) => {
      this.#asking = undefined;
      // The node may take a moment to adopt the map, and must not serve everybody until then.
      if (newest && newest.number > 0 && (!newest.requiresKeys || this.isRequired))
        this.#isSettled = true;
    });
    return this.#asking;
  }
}

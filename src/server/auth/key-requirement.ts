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
  /** The monotonic time until which requests wait. Undefined if the node has never had a map, so that only the controller can tell. */
  readonly #waitsUntil: number | undefined;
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
      this.#waitsUntil = client.clock.monotonic() + START_WAIT_MS;
    // The controller may be gone by the time of the first request.
    node.onChange(() => {
      if (this.#leftMs() > 0 && node.map.number > 0) void this.#ask();
    });
  }

  get isRequired(): boolean {
    return this.#hasAuth || this.#node.requiresKeys === true;
  }

  /** Undefined if {@link isRequired} can be relied on. Otherwise it resolves with whether that is so after a bounded wait. */
  settled(): Promise<boolean> | undefined {
    const leftMs = this.#leftMs();
    if (leftMs <= 0) return undefined;
    return new Promise((resolve) => {
      const timer = Number.isFinite(leftMs)
        ? this.#client.clock.after(Math.ceil(leftMs), () => resolve(true))
        : undefined;
      void this.#ask().then(() => {
        timer?.cancel();
        resolve(this.#leftMs() <= 0);
      });
    });
  }

  /** How much longer requests wait for the controller. */
  #leftMs(): number {
    if (this.#isSettled || this.isRequired) return 0;
    if (this.#waitsUntil === undefined) return Number.POSITIVE_INFINITY;
    const leftMs = this.#waitsUntil - this.#client.clock.monotonic();
    this.#isSettled = leftMs <= 0;
    return leftMs;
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

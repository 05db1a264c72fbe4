import type { NodeName } from '../../../state/controller/index.ts';
import { BOOLEAN, NOTHING } from '../rpc/codecs.ts';
import type { PeerService, Rpc } from '../rpc/rpc.ts';

const CONTINUITY: PeerService<undefined, boolean> = {
  number: 17,
  route: 'relayed',
  timeoutMs: 1_000,
  request: NOTHING,
  response: BOOLEAN,
};

/**
 * Tracks whether the cluster has run continuously since its last full restart was handled. The flag is kept only in memory and
 * passed between processes, since after a full restart all disks may be stale copies.
 */
export class FullRestartDetector {
  /** A process that was frozen may have been restored from a snapshot, and has to ask again. */
  fence: { register(): () => boolean } | undefined;
  #isKnown = false;
  #isFenced: (() => boolean) | undefined;
  readonly #rpc: Rpc;

  constructor(rpc: Rpc) {
    this.#rpc = rpc;
    rpc.serve(CONTINUITY, () => this.isKnown);
  }

  get isKnown(): boolean {
    return this.#isKnown && !this.#isFenced?.();
  }

  set isKnown(isKnown: boolean) {
    this.#isKnown = isKnown;
    this.#isFenced = this.fence?.register();
  }

  /** Asks these nodes, and sets the flag if any of them has it. */
  async ask(nodes: readonly NodeName[]): Promise<void> {
    const known = await Promise.all(nodes.map((one) => this.#rpc.ask(one, CONTINUITY, undefined)));
    this.isKnown ||= known.includes(true);
  }
}

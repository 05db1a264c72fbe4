import type { NodeName } from '../../../state/controller/index.ts';
import { BOOLEAN, NOTHING } from '../rpc/codecs.ts';
import type { PeerService, Rpc } from '../rpc/rpc.ts';

const CONTINUITY: PeerService<undefined, boolean> = {
  number: 17,
  feature: 'global-tables',
  route: 'relayed',
  timeoutMs: 1_000,
  request: NOTHING,
  response: BOOLEAN,
};

/**
 * Knows whether the cluster has run without a break since its last start as a whole was dealt with. That is kept only in memory, and passed
 * from process to process, since all disks may be older copies after such a start.
 */
export class Continuity {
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

  /** Learns it from any of these nodes that knows it. */
  async ask(nodes: readonly NodeName[]): Promise<void> {
    const known = await Promise.all(nodes.map((one) => this.#rpc.ask(one, CONTINUITY, undefined)));
    this.isKnown ||= known.includes(true);
  }
}

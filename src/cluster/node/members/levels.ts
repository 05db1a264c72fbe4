import { type FeatureLevel, FIRST_LEVEL, NEWEST_LEVEL } from '../../../base/levels/index.ts';
import type { Disk } from '../../../base/ports/index.ts';
import { type Hello, newestLevelOf, type PeerRejection } from '../../wire/index.ts';
import type { NodeOptions } from '../options.ts';
import { type Identity, levelOf, writeIdentity } from '../records/identity.ts';
import { BOOLEAN, VARINT } from '../rpc/codecs.ts';
import type { PeerService } from '../rpc/rpc.ts';

/** Asks a node to record a level on its disk, so that older builds refuse its directory. The response says whether it did. */
export const PREPARE_LEVEL: PeerService<FeatureLevel, boolean> = {
  number: 12,
  feature: 'prepared-levels',
  route: 'relayed',
  timeoutMs: 5_000,
  request: VARINT,
  response: BOOLEAN,
};

type LevelsOptions = Pick<NodeOptions, 'disk' | 'identity' | 'maxLevel'>;

/**
 * Holds the range of levels that this node supports and the level that is recorded on its disk (V4). Once a level is recorded, builds
 * that do not support it refuse to open the directory, and this node refuses connections from them.
 */
export class Levels {
  readonly #disk: Disk;
  readonly #max: FeatureLevel;
  readonly #letGo: (judge: (hello: Hello) => PeerRejection | undefined) => void;
  #identity: Identity;
  #writing: Promise<unknown> = Promise.resolve();

  /**
   * `letGo` is called when this node has recorded a higher level. It must close the connections to nodes that `judge` refuses now, because
   * a node that was accepted before could still ask to join the cluster.
   */
  constructor(
    { disk, identity, maxLevel = NEWEST_LEVEL }: LevelsOptions,
    letGo: (judge: (hello: Hello) => PeerRejection | undefined) => void,
  ) {
    this.#disk = disk;
    this.#identity = identity;
    this.#max = Math.min(maxLevel, NEWEST_LEVEL);
    this.#letGo = letGo;
  }

  /** The lowest and the highest supported level, as the hello reports them. */
  get supported(): readonly [FeatureLevel, FeatureLevel] {
    return [FIRST_LEVEL, this.#max];
  }

  /** The level that is durable on this disk. */
  get known(): FeatureLevel {
    return levelOf(this.#identity);
  }

  /** Records the level. Resolves with true once it is durable, and with false if this node does not support it. */
  prepare(level: FeatureLevel): Promise<boolean> {
    if (level > this.#max) return Promise.resolve(false);
    const written = this.#writing.then(async () => {
      if (level > this.known) {
        this.#identity = await writeIdentity(this.#disk, this.#identity, level);
        this.#letGo((hello) => this.judge(hello));
      }
      return true;
    });
    // If the disk is full, the caller asks again later.
    this.#writing = written.catch(() => {});
    return written;
  }

  /** Refuses nodes that do not support the level of the cluster: they could neither read its commands nor apply them. */
  judge(hello: Hello): PeerRejection | undefined {
    const newest = newestLevelOf(hello);
    if (newest >= this.known) return undefined;
    const reason =
      `the cluster has level ${this.known}, and the build of node ${hello.name} knows up to level ${newest}: ` +
      'start it with a newer build, and without a lower --max-level';
    return { reason, isFinal: false };
  }
}

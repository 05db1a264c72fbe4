import { type FeatureLevel, FLOOR_LEVEL, NEWEST_LEVEL } from '../../../base/levels/index.ts';
import { type Clock, type Disk, wait } from '../../../base/ports/index.ts';
import { LINK_TIMEOUT_MS } from '../../../base/timing/index.ts';
import { type Hello, newestLevelOf, type PeerRejection } from '../../wire/index.ts';
import type { NodeOptions } from '../options.ts';
import { type Identity, levelOf, refusingFullDisk, writeIdentity } from '../records/identity.ts';
import { StartError } from '../records/start-error.ts';
import { BOOLEAN, VARINT } from '../rpc/codecs.ts';
import type { PeerService } from '../rpc/rpc.ts';

/** Asks a node to record a level on its disk, so that older builds refuse its directory. The response says whether it did. */
export const PREPARE_LEVEL: PeerService<FeatureLevel, boolean> = {
  number: 12,
  route: 'relayed',
  timeoutMs: 5_000,
  request: VARINT,
  response: BOOLEAN,
};

const POLL_MS = 20;
const ADVICE =
  `below level ${FLOOR_LEVEL}, which this build cannot upgrade node by node: ` +
  'stop all nodes and start them with this build, or put the former build back, which can still use this data directory (docs/upgrading.md)';

/** A node of the roster, as this one sees it at its start. */
interface Member {
  readonly name: string;
  readonly isMet: boolean;
  /** Whether a process listens at its address that has not said who it is. */
  readonly isUnknown: boolean;
}

type LevelsOptions = Pick<NodeOptions, 'disk' | 'identity' | 'maxLevel' | 'refuse'>;

/**
 * Holds the range of levels that this node supports and the level that is recorded on its disk (V4). Once a level is recorded, builds
 * that do not support it refuse to open the directory, and this node refuses connections from them.
 *
 * A directory records the floor before any replica is opened in it (V5). Until then the build that wrote it can still use it, so that the
 * node gives way if it meets an older build that runs, unless another node shows that the cluster has risen.
 */
export class Levels {
  readonly #disk: Disk;
  readonly #max: FeatureLevel;
  readonly #letGo: (checkPeer: (hello: Hello) => PeerRejection | undefined) => void;
  readonly #refuse: (reason: string) => void;
  /** Undefined if the directory had no cluster at the start. */
  readonly #clusterId: string | undefined;
  #identity: Identity;
  #mayGiveWay: boolean;
  /** Why the node gives way. */
  #obstacle: string | undefined;
  #writing: Promise<unknown> = Promise.resolve();

  /**
   * `letGo` is called when this node has recorded a higher level. It must close the connections to nodes that `checkPeer` refuses now, because
   * a node that was accepted before could still ask to join the cluster.
   */
  constructor(
    { disk, identity, maxLevel = NEWEST_LEVEL, refuse }: LevelsOptions,
    clusterId: string | undefined,
    letGo: (checkPeer: (hello: Hello) => PeerRejection | undefined) => void,
  ) {
    this.#disk = disk;
    this.#identity = identity;
    this.#max = Math.min(maxLevel, NEWEST_LEVEL);
    this.#letGo = letGo;
    this.#refuse = refuse;
    this.#clusterId = clusterId;
    this.#mayGiveWay = this.known < FLOOR_LEVEL;
  }

  /** The lowest and the highest supported level, as the hello reports them. */
  get supported(): readonly [FeatureLevel, FeatureLevel] {
    return [FLOOR_LEVEL, this.#max];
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
        this.#letGo((hello) => this.checkPeer(hello));
      }
      return true;
    });
    // If the disk is full, the caller asks again later.
    this.#writing = written.catch(() => {});
    return written;
  }

  /**
   * Records the floor, unless an older build may still run the cluster. It first gives the members the time to connect. Rejects with
   * {@link StartError}.
   */
  async recordFloor(clock: Clock, members: () => readonly Member[] = () => []): Promise<void> {
    if (this.known >= FLOOR_LEVEL) return;
    const until = clock.monotonic() + LINK_TIMEOUT_MS;
    const unknown = new Set<string>();
    const unmet = () => members().filter(({ isMet }) => !isMet);
    while (this.#mayGiveWay && unmet().length > 0 && clock.monotonic() < until) {
      await wait(clock, POLL_MS);
      for (const { name, isUnknown } of unmet()) if (isUnknown) unknown.add(name);
    }
    // A member whose build cannot be told may be an older one. Beside a majority with this build, it counts as absent.
    const doubted = unmet().find(({ name }) => unknown.has(name));
    if (this.#mayGiveWay && doubted && 2 * unmet().length >= members().length)
      this.#obstacle ??= `node ${doubted.name} runs, but the handshake with it fails, as with other options for TLS. Its cluster is ${ADVICE}`;
    if (this.#obstacle !== undefined) throw new StartError(this.#obstacle);
    this.#mayGiveWay = false;
    await refusingFullDisk(() => this.prepare(FLOOR_LEVEL));
  }

  /** Refuses nodes that do not support the level of the cluster: they could neither read its commands nor apply them. */
  checkPeer(hello: Hello): PeerRejection | undefined {
    const [newest, level] = [newestLevelOf(hello), Math.max(this.known, FLOOR_LEVEL)];
    const isOwn = this.#clusterId === undefined || hello.clusterId === this.#clusterId;
    if (isOwn && hello.hasRisen) [this.#mayGiveWay, this.#obstacle] = [false, undefined];
    const isOlder =
      (this.#clusterId === undefined ? newest : (hello.levels?.[0] ?? 0)) < FLOOR_LEVEL;
    if (this.#mayGiveWay && isOwn && isOlder) {
      const isFirst = this.#obstacle === undefined;
      this.#obstacle ??= `node ${hello.name} runs an older build in a cluster ${ADVICE}`;
      if (isFirst && this.#clusterId === undefined) this.#refuse(this.#obstacle);
      const reason = `its build does not run beside that of node ${hello.name}, and exits`;
      return { reason, isFinal: false };
    }
    if (newest >= level) return undefined;
    const reason =
      `the cluster has level ${level}, and the build of node ${hello.name} knows up to level ${newest}: ` +
      'start it with a newer build, and without a lower --max-level';
    return { reason, isFinal: false };
  }
}

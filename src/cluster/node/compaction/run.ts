import { DiskError } from '../../../base/ports/index.ts';
import type { ClusterMap, NodeName } from '../../../state/controller/index.ts';
import type { EngineCopy, ReplicaStates } from '../../../storage/engine/index.ts';
import type { WriteAheadLog } from '../../../storage/log/index.ts';
import type { GroupRequests } from '../data/group-requests.ts';
import type { Leaders } from '../hosting/leaders.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { NodeOptions } from '../options.ts';
import type { ClusterStatus } from '../report/cluster-status.ts';
import type { CompactionPhase, CompactionProgress } from '../report/compaction-progress.ts';
import { DeletionBarrier } from './deletion-barrier.ts';
import { copiesFirst, type DiskUsage, fitsErasure, reservedBytes } from './disk-usage.ts';
import { planOf } from './plan.ts';
import { CompactionWaits } from './waits.ts';

/** The log may have to wait for the disk while one step of the copy is synced. */
const STEP = { items: 1, bytes: 2 * 1024 * 1024 };
/** XFS, Btrfs and ZFS free the space of a deleted file in the background. Btrfs takes the longest: it commits every 30 seconds. */
const FREEING_MS = 60_000;

/** The interface of `Node` that a compaction calls. */
export interface CompactedNode {
  readonly map: () => ClusterMap;
  readonly isStopped: () => boolean;
  readonly status: () => Promise<ClusterStatus>;
  /** See `DirectoryGuard`. */
  readonly loss: () => string | undefined;
  readonly replacingEngine: (replace: () => Promise<void>) => Promise<void>;
  /** See members/newest-map.ts. */
  readonly newestMap: (isStopped: () => boolean) => Promise<ClusterMap | undefined>;
}

export interface CompactedParts {
  readonly log: WriteAheadLog;
  readonly states: ReplicaStates;
  readonly replicas: Replicas;
  readonly leaders: Leaders;
  readonly groupRequests: GroupRequests;
}

export interface RunOptions extends CompactedParts {
  readonly options: Pick<NodeOptions, 'clock' | 'disk' | 'engine' | 'background'>;
  readonly node: CompactedNode;
  readonly self: NodeName;
  /** Asks the other processes of the host for their files, and resolves with a function that measures the room. */
  readonly gauge: () => Promise<Gauge>;
  /** Asks all nodes, and resolves with the name of another one that is being compacted. */
  readonly rival: () => Promise<string | undefined>;
}

type Gauge = () => Promise<DiskUsage>;

/** An expected end of a compaction before it is done. */
class Ended extends Error {
  readonly phase: 'cancelled' | 'failed';
  constructor(phase: 'cancelled' | 'failed', reason: string) {
    super(reason);
    this.phase = phase;
  }
}

/**
 * One compaction of this node (E16). The node keeps serving and following its groups. Each step leaves a directory with all data, so that
 * the compaction may end after any of them, and a start continues nothing.
 */
export class CompactionRun {
  readonly #parts: RunOptions;
  readonly #waits: CompactionWaits;
  readonly #deletions: DeletionBarrier;
  #progress: CompactionProgress;
  #cancelledFor: string | undefined;

  constructor(parts: RunOptions, id: string) {
    const { options, replicas, node } = parts;
    const { clock } = options;
    const report = (reason: string) => this.#report(this.#progress.phase, { reason });
    const waits = new CompactionWaits({ clock, replicas, check: () => this.#check(), report });
    const newestMap = () => this.#newestMap();
    this.#parts = parts;
    this.#waits = waits;
    this.#deletions = new DeletionBarrier({ ...parts, clock, waits, map: node.map, newestMap });
    this.#progress = { id, phase: 'handing-over', bytesBefore: this.#fileBytes };
  }

  get progress(): CompactionProgress {
    return this.#progress;
  }

  /** It ends after the present step. If it is replacing the file already, it is done all the same. */
  cancel(reason: string): void {
    this.#cancelledFor ??= reason;
  }

  /** Rejects only on a broken invariant. */
  async run(): Promise<void> {
    try {
      // Each node shows its compaction before it looks, so that at least one of two sees the other.
      const rival = await this.#parts.rival();
      if (rival) throw new Ended('failed', `a compaction of ${rival} began at the same moment`);
      // This precedes the handover, since a new leader continues the session time at the last entry.
      await this.#deletions.releaseResponses();
      await this.#parts.leaders.whileAside(async () => {
        this.#report('deleting');
        await this.#deletions.complete();
        const gauge = await this.#parts.gauge();
        const room = await gauge();
        const { refusal } = planOf(this.#parts.self, room, false);
        if (refusal) throw new Ended('failed', refusal);
        // Either order erases all: the entries with deleted items are flushed, so that none of them reaches the engine again.
        if (copiesFirst(room)) {
          await this.#replaceEngine(gauge);
          await this.#untilFreed(gauge);
          await this.#eraseLog(gauge);
        } else {
          await this.#eraseLog(gauge);
          await this.#replaceEngine(gauge);
        }
      });
      this.#report('done', { bytesAfter: this.#fileBytes });
    } catch (error) {
      if (error instanceof Ended) this.#report(error.phase, { reason: error.message });
      // The engine may be closed by now.
      else if (this.#parts.node.isStopped())
        this.#report('cancelled', { reason: this.#cancelledFor });
      else if (error instanceof DiskError) this.#report('failed', { reason: error.message });
      else throw error;
    }
  }

  /** Waits for the space of the replaced file. If something else has taken it, the erasure then fails. */
  async #untilFreed(gauge: Gauge): Promise<void> {
    const { clock } = this.#parts.options;
    const deadline = clock.monotonic() + FREEING_MS;
    await this.#waits.until(async () =>
      fitsErasure(await gauge()) || clock.monotonic() >= deadline
        ? undefined
        : 'the file system has yet to free the space of the old file',
    );
  }

  async #eraseLog(gauge: Gauge): Promise<void> {
    const { log, replicas } = this.#parts;
    this.#report('erasing-log');
    log.beginErasing();
    try {
      await this.#waits.until(async () => {
        if (log.isErased) return undefined;
        this.#assertRoom(fitsErasure(await gauge()));
        const pinning = [...replicas.all()].filter(({ id }) => log.pinnedThrough(id) > 0);
        // Those that sleep would get to it only once a second.
        for (const replica of pinning) if (replica.isAtRest) replica.tickLogTrimming();
        const [first] = pinning;
        return first ? `group ${first.group} has yet to trim its log` : 'a new segment is made';
      });
    } finally {
      log.endErasing();
    }
  }

  async #replaceEngine(gauge: Gauge): Promise<void> {
    const { options, node } = this.#parts;
    // The flushes have made the file longer.
    this.#report('copying', { share: 0, bytesBefore: this.#fileBytes });
    const copy = options.engine.beginCopy();
    try {
      await this.#fill(copy, gauge);
      this.#report('replacing');
      await node.replacingEngine(() => copy.replace());
    } finally {
      await copy.end();
    }
  }

  async #fill(copy: EngineCopy, gauge: Gauge): Promise<void> {
    const { options, states } = this.#parts;
    for (let isVerified = false; ; ) {
      const room = await gauge();
      this.#assertRoom((room.engine ?? room).freeBytes >= reservedBytes(room));
      this.#check();
      if (isVerified) return;
      const { phase, share, bytes, next } = await copy.step(options.background.sliceOf(STEP).bytes);
      isVerified = phase === 'verified';
      if (phase !== 'verified') this.#report(phase, { share });
      await options.background.spend('bulk', bytes, () => this.#cancelledFor !== undefined);
      if (next) await states.prefetcher.forJob(next);
    }
  }

  /** The writes of clients have priority over the compaction (L4). */
  #assertRoom(hasRoom: boolean): void {
    if (!hasRoom || this.#parts.log.isFull)
      throw new Ended('failed', 'only the reserve of the disk is left');
  }

  async #newestMap(): Promise<ClusterMap> {
    const map = await this.#parts.node.newestMap(() => this.#cancelledFor !== undefined);
    if (map) return map;
    throw new Ended('cancelled', `${this.#cancelledFor}`);
  }

  #check(): void {
    if (this.#cancelledFor !== undefined) throw new Ended('cancelled', this.#cancelledFor);
    const loss = this.#parts.node.loss();
    if (loss !== undefined) throw new Ended('failed', `the data directory is lost: ${loss}`);
    // It would keep its log and its records.
    const [broken] = this.#parts.replicas.broken;
    if (broken)
      throw new Ended('failed', `the replica of group ${broken.replica.group} has stopped`);
  }

  #report(phase: CompactionPhase, more: Partial<CompactionProgress> = {}): void {
    const { id, bytesBefore } = this.#progress;
    this.#progress = { id, phase, bytesBefore, ...more };
  }

  get #fileBytes(): number {
    const { usage } = this.#parts.options.engine;
    return usage ? usage.usedBytes + usage.reusableBytes : 0;
  }
}

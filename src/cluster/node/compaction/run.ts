import { supports } from '../../../base/levels/index.ts';
import { DiskError, wait } from '../../../base/ports/index.ts';
import { REQUEST_TIMEOUT_MS, TICK_MS } from '../../../base/timing/index.ts';
import { type ClusterMap, type TableId, visibleStatus } from '../../../state/controller/index.ts';
import { encodeCommand } from '../../../state/store/index.ts';
import type { EngineCopy, ReplicaStates } from '../../../storage/engine/index.ts';
import type { WriteAheadLog } from '../../../storage/log/index.ts';
import type { Replica } from '../../group/index.ts';
import type { GroupRequests } from '../data/group-requests.ts';
import type { Leaders } from '../hosting/leaders.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { NodeOptions } from '../options.ts';
import type { CompactionPlan } from './plan.ts';
import type { CompactionPhase, CompactionProgress } from './progress.ts';

/** The interface of `Node` that a compaction calls. */
export interface CompactedNode {
  readonly map: () => ClusterMap;
  readonly isStopped: () => boolean;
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
  readonly reserveBytes: number;
  readonly plan: () => Promise<CompactionPlan>;
  /** Asks all nodes, and resolves with the name of another one that is being compacted. */
  readonly rival: () => Promise<string | undefined>;
}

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
  #progress: CompactionProgress;
  #cancelledFor: string | undefined;

  constructor(parts: RunOptions, id: string) {
    this.#parts = parts;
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
      await this.#forEach((replica) => this.#releaseResponses(replica), 'waits for its leader');
      await this.#parts.leaders.whileAside(async () => {
        await this.#awaitDeletions();
        const { refusal } = await this.#parts.plan();
        if (refusal) throw new Ended('failed', refusal);
        await this.#eraseLog();
        await this.#replaceEngine();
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

  /**
   * Responses may have items, and a few expired ones stay until an entry releases them. This precedes the handover, since a new leader
   * continues the session time at the last entry.
   */
  async #releaseResponses({ group, leader }: Replica): Promise<boolean> {
    const { replicas, groupRequests } = this.#parts;
    const machine = replicas.data(group)?.machine;
    if (!machine || !supports(machine.level, 'response-release')) return true;
    const node = replicas.nodeOf(group, leader);
    if (node === undefined) return false;
    const command = encodeCommand({ kind: 'release-responses', session: undefined });
    const request = { kind: 'propose', group, command } as const;
    return (await groupRequests.ask(node, request, REQUEST_TIMEOUT_MS)).kind === 'result';
  }

  /** A table leaves the map before its groups drop it, and they drop it before this node has deleted its records. */
  async #awaitDeletions(): Promise<void> {
    const { replicas, states } = this.#parts;
    this.#report('deleting');
    const { number, tables } = await this.#newestMap();
    const doomed = tables.filter((table) => visibleStatus(table) === 'DELETING');
    await this.#until(() => {
      const map = this.#parts.node.map();
      const ids = new Set(map.tables.map(({ id }) => id));
      const left = doomed.find(({ id }) => map.number < number || ids.has(id));
      return left && `table ${left.spec.name} is being deleted`;
    });
    await this.#forEach(hasCaughtUp, 'is behind its group');
    // These were in some map, so that a newer one lacks only those that are deleted.
    const gone = this.#heldTables();
    for (const table of (await this.#newestMap()).tables)
      if (table.status !== 'DELETING') gone.delete(table.id);
    await this.#until(() => {
      const left = [...this.#heldTables()].some((table) => gone.has(table));
      return left ? 'a group has yet to drop a deleted table' : undefined;
    });
    await this.#forEach((replica) => replica.flushApplied(), 'cannot write its state');
    await this.#until(() => {
      if (states.hiddenRecords > 0) return `about ${states.hiddenRecords} records are left`;
      if (replicas.isUnsettled || states.hasOldStates) return 'the state of an old replica is left';
      return undefined;
    });
  }

  #heldTables(): Set<TableId> {
    return new Set(
      [...this.#parts.replicas.allData()].flatMap(({ machine }) => [
        ...Array.from(machine.shards(), ({ table }) => table),
        ...machine.outbox.tables(),
      ]),
    );
  }

  async #eraseLog(): Promise<void> {
    const { log, replicas } = this.#parts;
    this.#report('erasing-log');
    log.beginErasing();
    try {
      await this.#until(async () => {
        if (log.isErased) return undefined;
        await this.#checkRoom(log.cannotGrow);
        const pinning = [...replicas.all()].filter(({ id }) => log.pinnedThrough(id) > 0);
        // Those that sleep would get to it only once a second.
        for (const replica of pinning) if (replica.isAtRest) replica.tickCompaction();
        const [first] = pinning;
        return first ? `group ${first.group} has yet to trim its log` : 'a new segment is made';
      });
    } finally {
      log.endErasing();
    }
  }

  async #replaceEngine(): Promise<void> {
    const { options, node } = this.#parts;
    // The flushes have made the file longer.
    this.#report('copying', { share: 0, bytesBefore: this.#fileBytes });
    const copy = options.engine.beginCopy();
    try {
      await this.#fill(copy);
      this.#report('replacing');
      await node.replacingEngine(() => copy.replace());
    } finally {
      await copy.end();
    }
  }

  async #fill(copy: EngineCopy): Promise<void> {
    const { options, states } = this.#parts;
    for (let isVerified = false; ; ) {
      await this.#checkRoom();
      this.#check();
      if (isVerified) return;
      const { phase, share, bytes, next } = await copy.step();
      isVerified = phase === 'verified';
      if (phase !== 'verified') this.#report(phase, { share });
      await options.background.spend('bulk', bytes, () => this.#cancelledFor !== undefined);
      if (next) await states.prefetcher.forJob(next);
    }
  }

  /** The writes of clients have priority over the copy (L4). */
  async #checkRoom(isTight = false): Promise<void> {
    const { options, log, reserveBytes } = this.#parts;
    const wanted = reserveBytes + (isTight ? log.segmentBytes : 0);
    if ((await options.disk.freeBytes()) < wanted || log.isFull)
      throw new Ended('failed', 'only the reserve of the disk is left');
  }

  /** Repeats a step for each replica until it has succeeded, or the replica has left the node. */
  async #forEach(step: (replica: Replica) => Promise<boolean>, trouble: string): Promise<void> {
    let left = [...this.#parts.replicas.all()];
    await this.#until(async () => {
      const results = await Promise.all(left.map(async (one) => one.isClosed || step(one)));
      left = left.filter((_, i) => !results[i]);
      return left[0] && `the replica of group ${left[0].group} ${trouble}`;
    });
  }

  /** Waits for as long as `obstacle` names one. The operator sees it, and decides how long is too long. */
  async #until(obstacle: () => Promise<string | undefined> | string | undefined): Promise<void> {
    for (;;) {
      this.#check();
      const reason = await obstacle();
      this.#check();
      if (reason === undefined) return;
      this.#report(this.#progress.phase, { reason });
      await wait(this.#parts.options.clock, TICK_MS);
    }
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

/** Resolves with true when the replica has applied all entries that were committed before this call. */
function hasCaughtUp(replica: Replica): Promise<boolean> {
  return new Promise((resolve) => replica.confirmRead(resolve));
}

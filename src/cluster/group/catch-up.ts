import { InvariantError } from '../../base/invariant/index.ts';
import {
  type EntriesWanted,
  entryBytes,
  type ReplicaId,
  type SnapshotMeta,
} from '../../raft/index.ts';
import type { Backlog } from './backlog.ts';
import type { LogTrimming, PartOptions } from './log-trimming.ts';
import { isNeededToCommit, restoresRedundancy } from './retention.ts';
import { NEED, type SnapshotNeed } from './snapshot-work.ts';
import type { Snapshots } from './snapshots.ts';

/**
 * How many bytes are read back from the log at once, with the short gaps between the entries. A node needs about half a millisecond
 * for the smaller number. Each read takes some turns of the event loop, so that reads of few, large entries have to be longer.
 */
const READ_BYTES = 128 * 1024;
const LONG_READ_BYTES = 3 * 1024 * 1024;
/** Entries of at least this size count as large. Most of the cost is per entry, so further bytes weigh less in rate limiting. */
const LARGE_ENTRY_BYTES = 2048;
const LARGE_BYTE_COST = 1 / 8;

export interface CatchUpOptions extends PartOptions {
  readonly backlog: Backlog;
  readonly snapshots: Snapshots;
  readonly trimming: LogTrimming;
  /** Called when an install failed for another reason than a damaged snapshot or a full disk. */
  readonly onError: (error: unknown) => void;
  /** Called when Raft has something to do at the end of this turn. */
  readonly schedule: () => void;
}

/**
 * Catches up replicas that need entries which are no longer in the leader's memory. On a leader, it reads entries back from the log
 * and makes snapshots. On a follower, it installs a snapshot.
 */
export class CatchUp {
  readonly #options: CatchUpOptions;
  #awaitsSnapshot = false;
  #isInstalling = false;
  #areEntriesLarge = false;
  #installWork: Promise<void> = Promise.resolve();

  constructor(options: CatchUpOptions) {
    this.#options = options;
  }

  /** Whether a snapshot waits for its turn to be installed, or is being installed. */
  get awaitsSnapshot(): boolean {
    return this.#awaitsSnapshot;
  }

  /** Whether the state is being replaced at this moment: nothing may be applied or flushed. */
  get isInstalling(): boolean {
    return this.#isInstalling;
  }

  /** Resolves when no install is in progress any more. */
  get installWork(): Promise<void> {
    return this.#installWork;
  }

  /** On a follower: installs a snapshot of the replica `from` when its turn comes. */
  install(from: ReplicaId, meta: SnapshotMeta): void {
    this.#awaitsSnapshot = true;
    this.#installWork = this.#options.host.snapshotWork.installing(this.#options.group, () =>
      this.#install(from, meta),
    );
  }

  /** On a leader: reads entries from the log on disk for a follower that lacks more than what is in memory. */
  async readBack(wanted: EntriesWanted): Promise<void> {
    const { host, raft, silentTicksMax, isClosed } = this.#options;
    // Clients wait for a follower without which nothing can be committed, so it gets the entries without a pause.
    const isUrgent = () => isClosed() || isNeededToCommit(wanted.to, raft.status(), silentTicksMax);
    const endTurn = await host.priorities.turnToReadBack(isUrgent);
    try {
      if (!isClosed()) await this.#readBack(wanted, isUrgent);
    } finally {
      endTurn();
    }
  }

  async #readBack(
    { to, from, before, bytesMax }: EntriesWanted,
    isUrgent: () => boolean,
  ): Promise<void> {
    const { host, id, raft, isClosed, schedule } = this.#options;
    // The follower may have moved on since Raft asked, and the log may have been trimmed behind it.
    const next = raft.status().followers.find((follower) => follower.id === to)?.next ?? from;
    const length = this.#areEntriesLarge
      ? Math.min(host.log.segmentBytes / 8, LONG_READ_BYTES)
      : Math.min(bytesMax, READ_BYTES);
    // More entries are evicted during the read. A follower that received only those evicted earlier would never catch up.
    const end = Math.max(before, Math.min(raft.commit, raft.durableIndex) + 1);
    const entries = await host.log.read(id, next, end, length);
    const bytes = entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    const further = Math.max(0, bytes - entries.length * LARGE_ENTRY_BYTES);
    this.#areEntriesLarge = further > 0;
    const cost = bytes - further + LARGE_BYTE_COST * further;
    if (entries.length > 0) await host.paceReadBack(cost, isUrgent);
    if (isClosed()) return;
    if (entries.length > 0) raft.entriesRead(to, entries);
    else raft.entriesUnavailable(to);
    schedule();
  }

  /** On a leader: offers a follower a snapshot when its turn has come. */
  async offerSnapshot(to: ReplicaId): Promise<void> {
    const { raft, snapshots, trimming, isClosed, schedule } = this.#options;
    const { term } = raft;
    const isWanted = () => {
      const follower = raft.status().followers.find(({ id }) => id === to);
      return raft.term === term && follower?.state === 'snapshot' && follower.snapshotIndex === 0;
    };
    const made = await snapshots.offer(to, () => trimming.caches(), {
      term,
      storedIndex: raft.status().storedIndex,
      isWanted,
      need: () => this.#needOf(to),
    });
    if (isClosed() || !isWanted()) return;
    if (made) raft.snapshotReady(to, { ...made, config: raft.configAt(made.index) });
    else raft.snapshotUnavailable(to);
    schedule();
  }

  #needOf(to: ReplicaId): SnapshotNeed {
    const { raft, silentTicksMax, isClosed } = this.#options;
    const status = raft.status();
    const waits = status.followers.some(({ id, state }) => id === to && state === 'snapshot');
    if (isClosed() || !waits) return NEED.move;
    if (isNeededToCommit(to, status, silentTicksMax)) return NEED.majority;
    return restoresRedundancy(to, raft, silentTicksMax) ? NEED.redundancy : NEED.move;
  }

  async #install(from: ReplicaId, meta: SnapshotMeta): Promise<void> {
    const { host, group, raft, machine, state, backlog, snapshots, trimming } = this.#options;
    const { isClosed, onError, schedule } = this.#options;
    if (isClosed()) return;
    this.#isInstalling = true;
    try {
      await trimming.flushing;
      if (isClosed()) return; // a log that is closing accepts no more writes
      // An engine that has a state, while the log knows nothing of the replica, would be mistaken for one that lost its log (F31).
      await trimming.logDurable();
      const isInstalled = await snapshots.install(from, meta.index);
      if (isClosed()) return;
      if (isInstalled) {
        this.#checkInstalled(meta);
        backlog.clear();
        machine.restore(state);
        raft.snapshotInstalled(meta);
        host.notice(`group ${group} caught up by a snapshot up to entry ${meta.index}`);
      } else {
        raft.snapshotFailed(meta);
      }
    } catch (error) {
      onError(error);
      return;
    } finally {
      this.#isInstalling = false;
      this.#awaitsSnapshot = false;
    }
    schedule();
  }

  #checkInstalled({ index, term }: SnapshotMeta): void {
    const { id, state } = this.#options;
    const { appliedIndex, appliedTerm } = state;
    if (appliedIndex === index && appliedTerm === term) return;
    const got = `{${appliedIndex}, ${appliedTerm}}`;
    throw new InvariantError(
      `replica ${id}: the snapshot {${index}, ${term}} turned out to be ${got}`,
    );
  }
}

import type { Core } from './core.ts';
import type { ProgressState } from './progress.ts';
import type { Config, Index, ReplicaId, Role, Term } from './types.ts';

/** A leader's knowledge of one follower. Sizes are in bytes and include the overhead of entries. Silence is in ticks. */
export interface FollowerStatus {
  readonly id: ReplicaId;
  readonly state: ProgressState;
  readonly match: Index;
  readonly next: Index;
  readonly inflightBytes: number;
  readonly inflightAppends: number;
  readonly silentTicks: number;
  /** If it is above 0, the follower does not vote or count in a quorum, and cannot lead; see `RaftOptions`. */
  readonly quarantine: number;
  /** The index of the snapshot that is offered to the follower, or 0. */
  readonly snapshotIndex: Index;
}

/** The state of a replica at one moment, for operators and metrics. It is plain data that can be serialized. */
export interface RaftStatus {
  readonly id: ReplicaId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: ReplicaId;
  readonly leader: ReplicaId;
  readonly commit: Index;
  readonly applied: Index;
  readonly durable: Index;
  /** Entries after this index can be read back from the disk. */
  readonly storedIndex: Index;
  /** The index of the first entry in memory. */
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  readonly logBytes: number;
  readonly uncommittedBytes: number;
  readonly writesInFlight: number;
  /** The size of the entries in those writes, in bytes. */
  readonly writingBytes: number;
  readonly config: Config;
  readonly canVote: boolean;
  /** See `RaftOptions`. */
  readonly quarantine: number;
  /** The index of the snapshot that is being fetched or installed here, or 0. */
  readonly installingIndex: Index;
  /** On a leader: the number of reads that no quorum has confirmed yet. */
  readonly pendingReads: number;
  /** On a leader: the target of the leadership transfer in progress, or 0. */
  readonly transferTo: ReplicaId;
  /** Whether the replica sleeps: it does nothing until it receives a message or a call. */
  readonly quiesced: boolean;
  /** On a leader: its followers. Empty for other roles. */
  readonly followers: readonly FollowerStatus[];
}

export function statusOf(core: Core): RaftStatus {
  const { log, role } = core;
  const leading = role.name === 'leader' ? role : undefined;
  return {
    id: core.id,
    role: role.name,
    term: core.term,
    vote: core.vote,
    leader: core.leader,
    commit: log.commit,
    applied: log.applied,
    durable: log.durable,
    storedIndex: log.stored.index,
    firstIndex: log.firstIndex,
    lastIndex: log.lastIndex,
    logBytes: log.bytes,
    uncommittedBytes: log.uncommittedBytes,
    writesInFlight: core.writes.inFlight,
    writingBytes: core.writes.bytes,
    config: core.config,
    canVote: core.counts,
    quarantine: core.options.quarantine,
    installingIndex: core.installing?.index ?? 0,
    pendingReads: leading?.reads.pending ?? 0,
    transferTo: leading?.transfer?.to ?? 0,
    quiesced: core.quiesced,
    followers: (leading?.followers ?? []).map((progress) => ({
      id: progress.id,
      state: progress.state,
      match: progress.match,
      next: progress.next,
      inflightBytes: progress.inflights.bytes,
      inflightAppends: progress.inflights.count,
      silentTicks: progress.silentTicks,
      quarantine: progress.quarantine,
      snapshotIndex: progress.snapshot?.index ?? 0,
    })),
  };
}

/** Identifies a replica within its group. An id is never reused after its replica is gone (R7). 0 means none. */
export type ReplicaId = number;

/** The random identity of a data directory: 16 hexadecimal digits that are drawn when the directory is created (R7). */
export type Incarnation = string;

export type Term = number;
/** A position in the log. The first entry has index 1. */
export type Index = number;

/**
 * The kinds of entries. `normal` has a command of the host's state machine, `empty` is the no-op of a new leader (R9), and `config`
 * has a configuration of the group.
 */
export type EntryKind = 'normal' | 'empty' | 'config';

export interface Entry {
  readonly index: Index;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/** The state that must be durable besides the entries: Raft paper figure 2, "persistent state", and the commit index. */
export interface HardState {
  readonly term: Term;
  /** The candidate that got this replica's vote in `term`, or 0. */
  readonly vote: ReplicaId;
  /** May lag behind. After a restart, the replica learns the present commit index from its leader. */
  readonly commit: Index;
}

/** A position in the log. If two logs have the same index and term there, they are equal up to it (log matching). */
export interface LogPosition {
  readonly index: Index;
  readonly term: Term;
}

export interface Member {
  readonly id: ReplicaId;
  readonly incarnation: Incarnation;
}

/**
 * A group's members (thesis §4.3). Outside a membership change, `outgoing` is empty. In a joint configuration, every decision needs
 * a majority of `incoming` and a majority of `outgoing`. Learners get all entries and never count in a quorum.
 */
export interface Config {
  readonly incoming: readonly Member[];
  readonly outgoing: readonly Member[];
  readonly learners: readonly Member[];
  /**
   * The number of the plan that this configuration follows. The controller decides on the members and numbers its plans. The number
   * never falls, even if a leader that has not received the newest plan asks for an older one (C4).
   */
  readonly plan: number;
}

/** The members that a group is to have: see `Raft.proposeConfig`. */
export interface Membership {
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
  /** See `Config.plan`. */
  readonly plan: number;
}

/** Describes a snapshot. The host transfers its content, which never passes through this module. */
export interface SnapshotMeta {
  readonly index: Index;
  readonly term: Term;
  readonly config: Config;
}

interface Envelope {
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  /** The sender's term. In a pre-vote request, it is the term in which the sender would campaign. */
  readonly term: Term;
  /** The sender's incarnation. The message is dropped if the configuration has another one for this id (R7). */
  readonly incarnation: Incarnation;
}

export interface VoteRequest extends Envelope {
  readonly type: 'vote-request' | 'pre-vote-request';
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** True if the leader asked for this election. Leader stickiness does not apply to it (thesis §4.2.3). */
  readonly transfer: boolean;
}

export interface VoteResponse extends Envelope {
  readonly type: 'vote-response' | 'pre-vote-response';
  readonly granted: boolean;
}

export interface AppendRequest extends Envelope {
  readonly type: 'append-request';
  readonly prevIndex: Index;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: Index;
}

export interface AppendResponse extends Envelope {
  readonly type: 'append-response';
  /** If accepted, the highest index that matches the leader's log and is durable here. If rejected, the `prevIndex` of the append. */
  readonly index: Index;
  readonly rejected: boolean;
  /** For a rejection, a position of this log at or before `index`, up to which the two logs may agree (R4). */
  readonly hintIndex: Index;
  readonly hintTerm: Term;
  /** See `RaftOptions.quarantine`. If it is above 0, the leader uses the response for flow control only. */
  readonly quarantine: number;
}

export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat';
  /** Never above the index up to which the receiver's log is known to match (G5). */
  readonly commit: Index;
  /** The number of the read round that the response confirms, or 0 (R6). */
  readonly round: number;
}

/**
 * Tells a follower how far it may commit, never beyond the index up to which its log is known to match (G5). It has no response, and
 * it may be lost, since the next heartbeat has the same information.
 */
export interface CommitNotice extends Envelope {
  readonly type: 'commit-notice';
  readonly commit: Index;
}

/**
 * Sent when a group has nothing to do. A follower whose log ends with this entry, which is committed, stops ticking
 * (quiescence.ts).
 */
export interface Quiesce extends Envelope {
  readonly type: 'quiesce';
  readonly index: Index;
  readonly logTerm: Term;
}

export interface HeartbeatResponse extends Envelope {
  readonly type: 'heartbeat-response';
  readonly round: number;
  /** As in `AppendResponse`. */
  readonly quarantine: number;
}

/**
 * Offers a snapshot to a follower. It has the description of the snapshot, and the follower's host fetches the content from the
 * sender's host. Meanwhile, the leader keeps that follower in the state `snapshot` and repeats the offer.
 */
export interface SnapshotRequest extends Envelope {
  readonly type: 'snapshot-request';
  readonly snapshot: SnapshotMeta;
}

/** A follower asks its leader for a read index. `context` is the follower's own number for the request. */
export interface ReadIndexRequest extends Envelope {
  readonly type: 'read-index-request';
  readonly context: number;
  /** True if the follower remembers every vote that it gave. Its request then counts as its confirmation of the leader (reads.ts). */
  readonly confirms: boolean;
}

export interface ReadIndexResponse extends Envelope {
  readonly type: 'read-index-response';
  readonly context: number;
  readonly index: Index;
  /** True if the receiver of the request does not lead. The read must be tried again. */
  readonly rejected: boolean;
}

export interface TimeoutNow extends Envelope {
  readonly type: 'timeout-now';
}

export type Message =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | CommitNotice
  | Quiesce
  | SnapshotRequest
  | ReadIndexRequest
  | ReadIndexResponse
  | TimeoutNow;

export type MessageType = Message['type'];

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/**
 * The response to `readIndex`. The read may be served once the replica has applied `index`. If `rejected`, no quorum confirmed the
 * read, and it must be tried again.
 */
export interface ReadState {
  readonly context: number;
  readonly index: Index;
  readonly rejected: boolean;
}

/**
 * Everything that the host must do since the last `ready()`. The host may take the next one while earlier writes are still in flight, but
 * writes must become durable in the order of their numbers.
 */
export interface Ready {
  /** Increases by one with every `ready()` that has something to make durable. It is 0 if this one has nothing. */
  readonly writeNumber: number;
  /** Must become durable in one write with `logReset` and `entries`. Undefined if it has not changed. */
  readonly hardState: HardState | undefined;
  /**
   * Defined if a snapshot was installed that ends at this position and the log does not continue from there. The host must then
   * drop all entries of the log on disk, before and after this position, before it writes `entries`.
   */
  readonly logReset: LogPosition | undefined;
  /**
   * Must be appended to the log. If the log has an entry at the same index already, it is replaced together with all entries after
   * it.
   */
  readonly entries: readonly Entry[];
  /**
   * A snapshot that the replica `from` offers. The host fetches and installs it, and then calls `snapshotInstalled` or
   * `snapshotFailed`. Until then, `committedEntries` is empty, so that nothing is applied during the installation.
   */
  readonly snapshot: { readonly from: ReplicaId; readonly meta: SnapshotMeta } | undefined;
  /**
   * Must be sent at once, while the write is in flight. The leader replicates its entries in parallel with its own disk write
   * (thesis §10.2.1).
   */
  readonly messages: readonly Message[];
  /** Must be sent only when this write, and with it every earlier one, is durable (R1). Empty if `writeNumber` is 0. */
  readonly messagesAfterWrite: readonly Message[];
  /**
   * Must be applied in order. They may come before they are durable on this replica, since a majority has them. State that the host
   * makes durable must therefore not be ahead of its log: see the contract in index.ts.
   */
  readonly committedEntries: readonly Entry[];
  readonly readStates: readonly ReadState[];
  /**
   * Followers that need entries which the log no longer has. For each, the host makes a snapshot, which may serve several
   * followers, and calls `snapshotReady` or `snapshotUnavailable`. Each follower is named once.
   */
  readonly snapshotsWanted: readonly ReplicaId[];
  /**
   * Entries that followers need and that are not in memory. For each request, the host reads them from its log and calls
   * `entriesRead` or `entriesUnavailable`.
   */
  readonly entriesWanted: readonly EntriesWanted[];
}

/** The entries of [from, before) for one follower: at most `bytesMax` bytes, but at least one entry. */
export interface EntriesWanted {
  readonly to: ReplicaId;
  readonly from: Index;
  readonly before: Index;
  readonly bytesMax: number;
}

/**
 * Why a proposal was refused. Nothing was done. `overloaded` and `transferring` are temporary. With `not-leader`, another replica
 * must be asked.
 */
export type ProposalRefusal = 'not-leader' | 'overloaded' | 'transferring';

export type ProposalOutcome =
  | { readonly accepted: true; readonly index: Index; readonly term: Term }
  | { readonly accepted: false; readonly reason: ProposalRefusal; readonly leader: ReplicaId };

/**
 * Why a change of membership was refused. Nothing was done.
 *
 * - `changing`: an earlier change is not complete.
 * - `not-ready`: this leader has not committed an entry of its own term yet (G1).
 * - `not-caught-up`: a new voter is not a learner, or needs entries that are no longer in memory (R7).
 * - `known`: the group has this membership already.
 * - `old-plan`: the group follows a newer plan.
 */
export type ConfigRefusal =
  'not-leader' | 'transferring' | 'changing' | 'not-ready' | 'not-caught-up' | 'known' | 'old-plan';

export type ConfigOutcome =
  | { readonly accepted: true; readonly index: Index; readonly term: Term }
  | { readonly accepted: false; readonly reason: ConfigRefusal; readonly leader: ReplicaId };

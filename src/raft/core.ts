import { Configs } from './configs.ts';
import { broken } from './invariant.ts';
import { checkOptions, type RaftOptions } from './options.ts';
import { type Progress, progressOf } from './progress.ts';
import { findMember, findVoter } from './quorum.ts';
import { RaftLog } from './raft-log.ts';
import type { ReadRounds } from './read-rounds.ts';
import type {
  Config,
  EntriesWanted,
  EntryKind,
  HardState,
  Incarnation,
  Index,
  LogPosition,
  Message,
  ReadState,
  ReplicaId,
  Role,
  SnapshotMeta,
  Term,
} from './types.ts';
import { Writes } from './writes.ts';

export interface FollowerRole {
  readonly name: 'follower';
  /** The leader of the term, or 0 if it is not known yet. */
  leader: ReplicaId;
}

export type Votes = Map<ReplicaId, boolean>;

export interface PreCandidateRole {
  readonly name: 'pre-candidate';
  readonly preVotes: Votes;
  /** The votes of the election in the current term, if this replica was a candidate in it. Votes that arrive late still count. */
  readonly votes: Votes | undefined;
}

export interface CandidateRole {
  readonly name: 'candidate';
  /** The responses to the vote requests. The replica's own vote is added once it is durable (R1). */
  readonly votes: Votes;
}

export interface LeaderRole {
  readonly name: 'leader';
  /** All other members of the group. */
  followers: readonly Progress[];
  readonly reads: ReadRounds;
  /** The leadership transfer in progress. During a transfer, proposals are refused (R8). */
  transfer: { readonly to: ReplicaId; ticks: number } | undefined;
  heartbeatElapsed: number;
  /** The number of ticks since there was last something to do. */
  idleTicks: number;
  /** Whether the next ready must check if followers can be sent anything. */
  sendDue: boolean;
}

/**
 * The state that belongs to a role and exists only while the replica has it. For example, only a leader has the progress of
 * followers.
 */
export type RoleState = FollowerRole | PreCandidateRole | CandidateRole | LeaderRole;

// The transitions of Raft paper figure 4, with the pre-candidate of thesis §9.6. A replica that starts another election changes to
// the role that it has already. A pre-candidate becomes leader if missing votes of its last election arrive late.
const TRANSITIONS: Readonly<Record<Role, readonly Role[]>> = {
  follower: ['follower', 'pre-candidate', 'candidate'],
  'pre-candidate': ['follower', 'pre-candidate', 'candidate', 'leader'],
  candidate: ['follower', 'pre-candidate', 'candidate', 'leader'],
  leader: ['follower'],
};

/** The state that all roles share. The other modules of this folder act on it, and the class Raft is its public interface. */
export class Core {
  readonly options: RaftOptions;
  readonly id: ReplicaId;
  readonly incarnation: Incarnation;
  readonly log: RaftLog;
  readonly configs: Configs;
  readonly writes = new Writes();
  term: Term;
  /** The replica that got this replica's vote in `term`, or 0. */
  vote: ReplicaId;
  /** Whether this leader or follower sleeps: it neither ticks nor sends until something happens (quiescence.ts). */
  quiesced = false;
  /** Whether the current configuration has outgoing voters. */
  isJoint = false;
  electionElapsed = 0;
  /** The replica campaigns when `electionElapsed` has reached this number of ticks. */
  electionTimeout = 0;
  /** The snapshot that the host is fetching or installing. Meanwhile nothing is applied. */
  installing: SnapshotMeta | undefined;

  // The content of the next ready.
  messages: Message[] = [];
  messagesAfterWrite: Message[] = [];
  readStates: ReadState[] = [];
  snapshotsWanted: ReplicaId[] = [];
  entriesWanted: EntriesWanted[] = [];
  snapshotOffer: { readonly from: ReplicaId; readonly meta: SnapshotMeta } | undefined;
  logReset: LogPosition | undefined;
  /** The hard state that was last returned by a ready. */
  hardStateOut: HardState;
  /** Whether a tick has passed since then. On a busy host, a new commit index is persisted at most once per tick. */
  isCommitDue = true;

  #role: RoleState = { name: 'follower', leader: 0 };
  #config: Config;
  /** Caches the last two senders found in the configuration, since a lookup there costs many memory loads. */
  #sender: ReplicaId = 0;
  #senderIncarnation: Incarnation | undefined;
  #other: ReplicaId = 0;
  #otherIncarnation: Incarnation | undefined;
  #canVote: boolean;
  #impostor = false;
  #agreed: Index = 0;
  #agreedTerm: Term = 0;
  /** Set for one election timeout after the leader or a candidate was reported as gone. `ahead` has the replicas that campaign before this one. */
  failover: { ticks: number; ahead: readonly ReplicaId[] } | undefined;
  /** The term in which the last failover began. */
  failoverTerm: Term = 0;

  constructor(options: RaftOptions) {
    checkOptions(options);
    this.options = options;
    this.id = options.id;
    this.incarnation = options.incarnation;
    this.term = options.hardState.term;
    this.vote = options.hardState.vote;
    this.hardStateOut = options.hardState;
    this.log = new RaftLog(
      options.compacted,
      options.entries,
      options.hardState.commit,
      options.applied,
      options.stored,
    );
    if (this.log.lastTerm > this.term) {
      throw broken('log ahead of the term', { term: this.term, lastTerm: this.log.lastTerm });
    }
    this.#canVote = options.canVote;
    this.configs = new Configs(options.compacted.index, options.config, options.entries);
    this.#config = this.configs.current;
    this.onConfig();
    this.resetElectionTimer();
  }

  get role(): RoleState {
    return this.#role;
  }

  set role(next: RoleState) {
    if (!TRANSITIONS[this.#role.name].includes(next.name)) {
      throw broken(`invalid transition [${this.#role.name} -> ${next.name}]`, {
        id: this.id,
        term: this.term,
      });
    }
    if (this.quiesced) {
      throw broken('a sleeper changes its role', { id: this.id, term: this.term });
    }
    this.#role = next;
  }

  get config(): Config {
    return this.#config;
  }

  /** Must be called when the current configuration has changed. */
  onConfig(): void {
    this.#config = this.configs.current;
    this.isJoint = this.#config.outgoing.length > 0;
    this.#senderIncarnation = undefined;
    this.#otherIncarnation = undefined;
    const self = findMember(this.config, this.id);
    this.#impostor = self !== undefined && self.incarnation !== this.incarnation;
  }

  /** Whether the current configuration has this incarnation of the replica. */
  isMember(id: ReplicaId, incarnation: Incarnation): boolean {
    if (id === this.#sender && incarnation === this.#senderIncarnation) return true;
    if (id === this.#other && incarnation === this.#otherIncarnation) return true;
    if (findMember(this.#config, id)?.incarnation !== incarnation) return false;
    this.#other = this.#sender;
    this.#otherIncarnation = this.#senderIncarnation;
    this.#sender = id;
    this.#senderIncarnation = incarnation;
    return true;
  }

  /** Records that the state is now that of a snapshot. A replica that had no state before may vote from then on. */
  onSnapshot({ index, config }: SnapshotMeta): void {
    this.configs.installed(index, config, this.log.lastIndex);
    this.#canVote = true;
    this.onConfig();
  }

  /**
   * Whether this replica may accept entries from a leader. It must have its first configuration or snapshot (C6), and the
   * configuration must not list another incarnation under its id (R7).
   */
  get follows(): boolean {
    return this.#canVote && !this.#impostor;
  }

  /**
   * Whether this replica counts in quorums: it may vote, acknowledge entries and confirm reads. Besides {@link follows}, this
   * requires that its log was never damaged, since it must know every promise that it has made.
   */
  get counts(): boolean {
    return this.follows && this.options.quarantine === 0;
  }

  /** Records that the log matches that of the leader of this term up to `index`. */
  agreedTo(index: Index): void {
    this.#agreed = this.#agreedTerm === this.term ? Math.max(this.#agreed, index) : index;
    this.#agreedTerm = this.term;
  }

  /**
   * Returns how far to commit if the leader has committed up to `index`. The leader relies on the acknowledgements of this replica.
   * If the log was damaged, these may be older than the damage. Then only entries that were seen to match since the last start are
   * committed.
   */
  commitWithin(index: Index): Index {
    if (this.counts) return index;
    if (!this.follows || this.#agreedTerm !== this.term) return 0;
    return Math.min(index, this.#agreed);
  }

  get canVote(): boolean {
    return this.#canVote;
  }

  /** Whether this replica may campaign. */
  get promotable(): boolean {
    return this.counts && this.installing === undefined && this.#isVoter;
  }

  /**
   * Whether this replica is a voter. A voter that is being removed remains one until its removal is committed, since it may be the
   * only replica that has an entry that the others need (thesis §4.2.2).
   */
  get #isVoter(): boolean {
    const { current, previous, index } = this.configs;
    if (findVoter(current, this.id) !== undefined) return true;
    const wasVoter = previous !== undefined && findVoter(previous, this.id) !== undefined;
    return wasVoter && index > this.log.commit;
  }

  /**
   * On a leader: whether an entry of its own term is committed. Before that, the leader does not know how far earlier leaders have
   * committed (thesis §6.4 step 1), and a change of members could undo one of theirs (G1).
   */
  get knowsCommit(): boolean {
    return this.log.termAt(this.log.commit) === this.term;
  }

  /** On a leader: whether the follower has responded within the last election timeout. */
  isActive(follower: Progress): boolean {
    return follower.silentTicks < this.options.electionTicks;
  }

  /** Appends an entry of the current term to a leader's log. Returns its index. */
  append(kind: EntryKind, data: Uint8Array): Index {
    const index = this.log.lastIndex + 1;
    if (!Number.isSafeInteger(index)) throw broken('index', { index });
    this.log.append([{ index, term: this.term, kind, data }]);
    return index;
  }

  /** See `RaftOptions.isBusy`. */
  get isBusy(): boolean {
    return this.options.isBusy?.() ?? false;
  }

  /** The leader of the current term as far as this replica knows, or 0. */
  get leader(): ReplicaId {
    if (this.#role.name === 'leader') return this.id;
    return this.#role.name === 'follower' ? this.#role.leader : 0;
  }

  /**
   * Sends a message with the next ready, without waiting for the disk. It must not promise anything that a crash could undo.
   * Callers write out all fields of a message, since V8 needs several times as long for an object with spread properties.
   */
  send(message: Message): void {
    this.messages.push(message);
  }

  /** Sends a message once everything that is in memory now is durable (R1). */
  sendAfterWrite(message: Message): void {
    this.messagesAfterWrite.push(message);
  }

  resetElectionTimer(): void {
    const { electionTicks, randomBelow } = this.options;
    this.electionElapsed = 0;
    this.electionTimeout = electionTicks + randomBelow(Math.floor(electionTicks / 2) + 1);
  }

  raiseTerm(term: Term): void {
    if (term <= this.term) throw broken('term does not rise', { term, current: this.term });
    this.term = term;
    this.vote = 0;
  }

  /**
   * Changes to a follower of `leader`, or of none with 0. A leader rejects the reads that no quorum has confirmed, since another
   * leader may have acknowledged newer writes.
   */
  becomeFollower(term: Term, leader: ReplicaId): void {
    if (term < this.term) throw broken('term falls', { term, current: this.term });
    const previous = this.#role;
    if (term > this.term) this.raiseTerm(term);
    if (previous.name === 'leader') {
      this.snapshotsWanted = [];
      this.entriesWanted = [];
      for (const read of previous.reads.abandon()) {
        this.answerRead(read.from, read.context, 0, true);
      }
    }
    this.role = { name: 'follower', leader };
    if (leader !== 0) this.failover = undefined;
    if (previous.name !== 'follower' || leader !== 0) this.resetElectionTimer();
  }

  answerRead(from: ReplicaId, context: number, index: number, rejected: boolean): void {
    if (from === 0) {
      this.readStates.push({ context, index, rejected });
    } else {
      const progress = this.#role.name === 'leader' && progressOf(this.#role, from);
      if (progress) progress.readIndex = Math.max(progress.readIndex, index);
      this.send({
        type: 'read-index-response',
        from: this.id,
        to: from,
        term: this.term,
        incarnation: this.incarnation,
        context,
        index,
        rejected,
      });
    }
  }
}

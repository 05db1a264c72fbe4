import type { Core } from './core.ts';
import { broken } from './invariant.ts';
import type {
  AppendRequest,
  CommitNotice,
  Entry,
  Heartbeat,
  Index,
  ReplicaId,
  SnapshotMeta,
  SnapshotRequest,
  Term,
} from './types.ts';

// A follower's reactions to the leader of its term: Raft paper figure 2, "AppendEntries RPC, receiver implementation".

/** Handles any message from the leader of this term: a candidate becomes a follower, and the election timer is reset. */
export function noteLeaderContact(core: Core, leader: ReplicaId): void {
  const { role } = core;
  if (role.name === 'follower' && role.leader === leader) core.electionElapsed = 0;
  else core.becomeFollower(core.term, leader);
}

export function handleAppend(core: Core, message: AppendRequest): void {
  const { log } = core;
  if (!core.follows) {
    // A rejection of index 0, at which all logs agree, tells the leader that this replica needs a snapshot (C6).
    reject(core, message.from, 0, 0, 0);
    return;
  }
  // Committed entries are the same in the log of every later leader (leader completeness), so only those after them need a
  // comparison. This also keeps a stale append from reaching below the compaction point.
  let { prevIndex, prevTerm, entries } = message;
  if (prevIndex < log.commit) {
    checkCommitted(core, message);
    entries = entries.slice(log.commit - prevIndex);
    prevIndex = log.commit;
    prevTerm = log.termAt(prevIndex) as Term;
  }
  if (log.termAt(prevIndex) !== prevTerm) {
    if (prevIndex === log.commit) throw contradiction(core, message.from, prevIndex, prevTerm);
    const within = log.lastPositionWithin(prevIndex - 1, prevTerm);
    const hintIndex = Math.max(within.index, log.commit);
    reject(core, message.from, prevIndex, hintIndex, log.termAt(hintIndex) as Term);
    return;
  }
  appendNew(core, prevIndex, entries);
  const lastNew = prevIndex + entries.length;
  core.agreedTo(lastNew);
  log.commitTo(Math.min(message.commit, lastNew));
  acknowledge(core, message.from, lastNew);
}

/**
 * Throws if the leader has entries that differ from those committed here. Such a leader was elected by replicas that have lost
 * entries, for example after all of them were restored from copies of different times. The group continues with the entries that
 * they have, and this replica must not take part with a state that differs.
 */
function checkCommitted(core: Core, { from, prevIndex, prevTerm, entries }: AppendRequest): void {
  checkEntry(core, from, prevIndex, prevTerm);
  for (const { index, term } of entries) checkEntry(core, from, index, term);
}

/** The term of a compacted entry is unknown, but it is no higher than that of the last committed one. */
function checkEntry(core: Core, leader: ReplicaId, index: Index, term: Term): void {
  const { log } = core;
  if (index > log.commit) return;
  const own = log.termAt(index);
  const differs = own === undefined ? term > (log.termAt(log.commit) as Term) : term !== own;
  if (differs) throw contradiction(core, leader, index, term);
}

function contradiction({ log }: Core, leader: ReplicaId, index: Index, leaderTerm: Term): Error {
  const term = log.termAt(index);
  return broken('the leader contradicts a committed entry', { leader, index, term, leaderTerm });
}

// An old or repeated append may end before the log does. The entries after it stay in the log: only an entry with another term is a
// conflict (G4).
function appendNew(core: Core, prevIndex: Index, entries: readonly Entry[]): void {
  const { log } = core;
  let known = 0;
  while (known < entries.length && log.termAt(prevIndex + 1 + known) === entries[known]?.term) {
    known++;
  }
  if (known === entries.length) return;
  const from = prevIndex + 1 + known;
  if (from <= log.lastIndex) {
    log.truncateFrom(from);
    core.writes.truncateFrom(from);
    if (core.configs.truncateFrom(from)) core.onConfig();
  }
  const added = known === 0 ? entries : entries.slice(known);
  log.append(added);
  if (core.configs.append(added)) core.onConfig();
}

/**
 * Acknowledges everything up to `index`, which matches the leader's log and is durable when the response is sent (R1, G7). Only the
 * highest acknowledgement is kept for sending.
 */
function acknowledge(core: Core, to: ReplicaId, index: Index): void {
  const last = core.messagesAfterWrite.at(-1);
  if (
    last?.type === 'append-response' &&
    last.to === to &&
    last.term === core.term &&
    !last.rejected
  ) {
    if (last.index >= index) return;
    core.messagesAfterWrite = core.messagesAfterWrite.slice(0, -1);
  }
  core.sendAfterWrite({
    type: 'append-response',
    from: core.id,
    to,
    term: core.term,
    incarnation: core.incarnation,
    index,
    rejected: false,
    hintIndex: 0,
    hintTerm: 0,
    quarantine: core.options.quarantine,
  });
}

function reject(core: Core, to: ReplicaId, index: Index, hintIndex: Index, hintTerm: Term): void {
  core.send({
    type: 'append-response',
    from: core.id,
    to,
    term: core.term,
    incarnation: core.incarnation,
    index,
    rejected: true,
    hintIndex,
    hintTerm,
    quarantine: core.options.quarantine,
  });
}

/** Tells a leader of an older term that there is a newer one. It might not learn of it otherwise (etcd `Step`). */
export function rejectOldLeader(core: Core, to: ReplicaId): void {
  reject(core, to, 0, 0, 0);
}

export function handleHeartbeat(core: Core, message: Heartbeat): void {
  core.log.commitTo(core.commitWithin(message.commit));
  // A replica that may not vote does not confirm reads either.
  answerHeartbeat(core, message.from, core.counts ? message.round : 0);
}

/** Responds to a heartbeat. A response with round 0 may also be sent unprompted, to report that this replica is alive and awake. */
export function answerHeartbeat(core: Core, to: ReplicaId, round: number): void {
  const { quarantine } = core.options;
  core.send({
    type: 'heartbeat-response',
    from: core.id,
    to,
    term: core.term,
    incarnation: core.incarnation,
    round,
    quarantine,
  });
}

export function handleCommitNotice(core: Core, message: CommitNotice): void {
  core.log.commitTo(core.commitWithin(message.commit));
}

export function handleSnapshotRequest(core: Core, message: SnapshotRequest): void {
  const { log } = core;
  const { index, term } = message.snapshot;
  if (core.follows) {
    checkEntry(core, message.from, index, term);
    if (log.termAt(index) === term) log.commitTo(index);
    if (index <= log.commit) {
      acknowledge(core, message.from, log.commit);
      return;
    }
  }
  if (core.installing !== undefined || index <= log.taken) return;
  core.installing = message.snapshot;
  core.snapshotOffer = { from: message.from, meta: message.snapshot };
}

/** The host has replaced its durable state by the snapshot. */
export function snapshotInstalled(core: Core, meta: SnapshotMeta): void {
  const { index, term } = meta;
  core.installing = undefined;
  core.snapshotOffer = undefined;
  if (core.log.installed({ index, term })) {
    core.logReset = { index, term };
    // Entries that are already queued for the disk are written before the reset, which removes them.
    core.writes.truncateFrom(1);
  }
  core.onSnapshot(meta);
  if (core.role.name === 'follower' && core.role.leader !== 0) {
    acknowledge(core, core.role.leader, index);
  }
}

export function snapshotFailed(core: Core, meta: SnapshotMeta): void {
  core.installing = undefined;
  core.snapshotOffer = undefined;
  if (core.role.name === 'follower' && core.role.leader !== 0) {
    const { lastIndex, lastTerm } = core.log;
    reject(core, core.role.leader, meta.index, lastIndex, lastTerm);
  }
}

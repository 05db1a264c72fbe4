import type { Core, LeaderRole } from './core.ts';
import { broken } from './invariant.ts';
import { advanceCommit } from './leader.ts';
import { type Progress, progressOf } from './progress.ts';
import { entryBytes } from './raft-log.ts';
import type {
  AppendResponse,
  Entry,
  HeartbeatResponse,
  Index,
  ReplicaId,
  SnapshotMeta,
  Term,
} from './types.ts';

// How a leader brings its followers up to date: Raft paper §5.3, with pipelining as in thesis §10.2.1 and the three states of
// progress.ts.

/**
 * Sends each follower what it can take now. This runs once per ready, so that one append has all entries that came since the last
 * one.
 */
export function sendAppends(core: Core, role: LeaderRole): void {
  for (const progress of role.followers) {
    switch (progress.state) {
      case 'probe':
        if (!progress.paused) probe(core, progress);
        break;
      case 'replicate':
        replicate(core, progress);
        break;
      case 'snapshot':
        offerSnapshot(core, progress);
        break;
    }
  }
}

function probe(core: Core, progress: Progress): void {
  progress.paused = true;
  if (!reaches(core, progress)) return;
  const { to } = core.log.endOfRun(progress.next, core.options.appendBytesMax);
  sendAppend(core, progress, to);
}

function replicate(core: Core, progress: Progress): void {
  const { log } = core;
  if (progress.next <= log.stored.index) {
    reaches(core, progress);
    return;
  }
  let sent = false;
  while (progress.next <= log.lastIndex && !progress.inflights.full) {
    if (!reaches(core, progress)) return;
    const { to, bytes } = log.endOfRun(progress.next, core.options.appendBytesMax);
    sendAppend(core, progress, to);
    progress.sent(to - 1, bytes);
    sent = true;
  }
  if (!sent && progress.poke) sendAppend(core, progress, progress.next);
  else if (!sent && needsNotice(core, progress)) noticeCommit(core, progress);
  progress.poke = false;
}

// Usually, a new commit index is sent with the next append or heartbeat. If everything is committed, there may be no append for a
// long time. The index is then sent alone, so that followers can serve reads early. A busy leader does so only for a read that waits.
function needsNotice(core: Core, { commitSent, readIndex }: Progress): boolean {
  return core.log.commit === core.log.lastIndex && (commitSent < readIndex || !core.isBusy);
}

/** Tells a follower how far it may commit, unless it knows already. */
export function noticeCommit(core: Core, progress: Progress): void {
  const commit = Math.min(core.log.commit, progress.match);
  if (commit <= progress.commitSent) return;
  progress.commitSent = commit;
  core.send({
    type: 'commit-notice',
    from: core.id,
    to: progress.id,
    term: core.term,
    incarnation: core.incarnation,
    commit,
  });
}

// Returns whether the next entry to send and the one before it are in memory. If not, the host is asked to read the entries back
// from the disk, or, if they are no longer there, to make a snapshot.
function reaches(core: Core, progress: Progress): boolean {
  const { log } = core;
  if (progress.next > log.compacted.index) return true;
  // For a follower that is unreachable, nothing is read back and no snapshot is made.
  if (!core.isActive(progress)) return false;
  if (progress.next <= log.stored.index) {
    wantSnapshot(core, progress);
  } else if (!progress.reading) {
    progress.reading = true;
    core.entriesWanted.push({
      to: progress.id,
      from: progress.next,
      before: log.compacted.index + 1,
      bytesMax: core.options.appendBytesMax,
    });
  }
  return false;
}

/** The host has read entries back from its log. They are sent if they are still the next ones that the follower needs. */
export function entriesRead(
  core: Core,
  role: LeaderRole,
  to: ReplicaId,
  entries: readonly Entry[],
): void {
  const progress = progressOf(role, to);
  const first = entries[0];
  if (!progress?.reading || first === undefined) return;
  progress.reading = false;
  role.sendDue = true;
  if (progress.state === 'snapshot' || first.index !== progress.next) return;
  const prevTerm = core.log.termAt(first.index - 1);
  // The log was compacted meanwhile. Without the term of the entry before them, the entries cannot be sent.
  if (prevTerm === undefined) return;
  const last = first.index + entries.length - 1;
  send(core, progress, prevTerm, entries);
  if (progress.state === 'replicate') {
    progress.sent(
      last,
      entries.reduce((sum, entry) => sum + entryBytes(entry), 0),
    );
  } else {
    progress.paused = true;
  }
}

/** The entries that the host was asked for are no longer on the disk. */
export function entriesUnavailable(core: Core, role: LeaderRole, to: ReplicaId): void {
  const progress = progressOf(role, to);
  if (!progress?.reading) return;
  progress.reading = false;
  if (progress.state !== 'snapshot' && progress.next <= core.log.compacted.index)
    wantSnapshot(core, progress);
  role.sendDue = true;
}

// Sends the entries of [next, to).
function sendAppend(core: Core, progress: Progress, to: Index): void {
  const { log } = core;
  const entries = to === progress.next ? [] : log.slice(progress.next, to);
  send(core, progress, log.termAt(progress.next - 1) as Term, entries);
}

// Sends entries from `next` on. `prevTerm` is the term of the entry before them.
function send(core: Core, progress: Progress, prevTerm: Term, entries: readonly Entry[]): void {
  const { commit } = core.log;
  const prevIndex = progress.next - 1;
  progress.commitSent = Math.max(progress.commitSent, Math.min(commit, prevIndex + entries.length));
  core.send({
    type: 'append-request',
    from: core.id,
    to: progress.id,
    term: core.term,
    incarnation: core.incarnation,
    prevIndex,
    prevTerm,
    entries,
    commit,
  });
}

function wantSnapshot(core: Core, progress: Progress): void {
  progress.becomeSnapshot();
  core.snapshotsWanted.push(progress.id);
}

// Repeats the offer of a snapshot, since the last one may have been lost. A follower that is installing the snapshot ignores it.
function offerSnapshot(core: Core, progress: Progress): void {
  const { snapshot } = progress;
  if (snapshot === undefined || !progress.offerDue(core.options.electionTicks)) return;
  progress.offerTicks = 0;
  core.send({
    type: 'snapshot-request',
    from: core.id,
    to: progress.id,
    term: core.term,
    incarnation: core.incarnation,
    snapshot,
  });
}

/** The host has a snapshot for `to`. Returns false if the follower does not need it any more. */
export function snapshotReady(
  core: Core,
  role: LeaderRole,
  to: ReplicaId,
  meta: SnapshotMeta,
): boolean {
  const progress = progressOf(role, to);
  if (progress?.state !== 'snapshot') return false;
  if (meta.index > core.log.applied) {
    throw broken('snapshot ahead of the state', { index: meta.index, applied: core.log.applied });
  }
  if (meta.index < core.log.stored.index) {
    // The log has been compacted beyond the snapshot, so the follower could not continue from it.
    snapshotUnavailable(role, to);
    return false;
  }
  progress.snapshot = meta;
  progress.offerTicks = core.options.electionTicks;
  role.sendDue = true;
  return true;
}

/** The leader probes the follower again when it answers a heartbeat. If it still needs a snapshot, the host is asked for one again. */
export function snapshotUnavailable(role: LeaderRole, to: ReplicaId): void {
  const progress = progressOf(role, to);
  if (progress?.state !== 'snapshot') return;
  progress.becomeProbe(progress.match + 1);
  progress.paused = true;
}

export function handleAppendResponse(core: Core, role: LeaderRole, message: AppendResponse): void {
  const progress = progressOf(role, message.from);
  if (progress === undefined || !progress.heard(message.quarantine)) return;
  if (message.rejected) handleRejection(core, role, progress, message);
  else handleAcknowledgement(core, role, progress, message.index);
}

function handleAcknowledgement(
  core: Core,
  role: LeaderRole,
  progress: Progress,
  index: Index,
): void {
  const { log } = core;
  if (index > log.lastIndex) {
    throw broken('acknowledgement beyond the log', {
      from: progress.id,
      index,
      lastIndex: log.lastIndex,
    });
  }
  const moved = progress.acknowledged(index);
  const hasAll = progress.state === 'replicate' && progress.next > log.lastIndex;
  if (!hasAll || needsNotice(core, progress)) role.sendDue = true;
  if (progress.state === 'probe') {
    if (progress.match === index) progress.becomeReplicate();
  } else if (progress.state === 'snapshot') {
    if (progress.match >= log.stored.index) progress.becomeReplicate();
    // The follower has installed the snapshot, but the log has been compacted beyond it. It needs a newer one.
    else if (progress.match >= (progress.snapshot?.index ?? Infinity)) wantSnapshot(core, progress);
  }
  if (moved && index > log.commit) advanceCommit(core, role);
  finishTransfer(core, role, progress);
}

function handleRejection(
  core: Core,
  role: LeaderRole,
  progress: Progress,
  message: AppendResponse,
): void {
  const { log } = core;
  if (message.index === 0) {
    // All logs agree at index 0, so a replica that rejects it is waiting for its first snapshot.
    if (progress.state !== 'snapshot') wantSnapshot(core, progress);
    return;
  }
  if (progress.state === 'snapshot') {
    if (progress.snapshot?.index === message.index) snapshotUnavailable(role, progress.id);
    return;
  }
  // The hint tells which entries of this log may still agree with those of the follower. Both sides skip whole terms, so that a
  // wrong suffix costs one round trip per term and not one per entry (R4; etcd `stepLeader`, MsgAppResp).
  const hint =
    message.hintIndex < log.stored.index
      ? message.hintIndex
      : log.lastPositionWithin(message.hintIndex, message.hintTerm).index;
  if (progress.rejected(message.index, hint)) role.sendDue = true;
}

/** Handles the response to a heartbeat. It shows that the follower is alive. Messages that may have been lost are sent again. */
export function handleHeartbeatResponse(
  core: Core,
  role: LeaderRole,
  message: HeartbeatResponse,
): void {
  const progress = progressOf(role, message.from);
  if (progress === undefined || !progress.heard(message.quarantine)) return;
  if (progress.state === 'probe') {
    progress.paused = false;
    role.sendDue = true;
  } else if (progress.state === 'replicate') {
    if (!progress.moved && progress.match < progress.next - 1) {
      // Nothing was acknowledged since the last heartbeat. An empty append finds out if an append or its response was lost.
      progress.poke = true;
      role.sendDue = true;
    }
    progress.moved = false;
  }
  finishTransfer(core, role, progress);
}

/**
 * Tells the target of a leadership transfer to campaign when it has the whole log. The message may be repeated without harm (thesis
 * §3.10).
 */
export function finishTransfer(core: Core, role: LeaderRole, progress: Progress): void {
  if (role.transfer?.to !== progress.id || progress.match !== core.log.lastIndex) return;
  core.send({
    type: 'timeout-now',
    from: core.id,
    to: progress.id,
    term: core.term,
    incarnation: core.incarnation,
  });
}

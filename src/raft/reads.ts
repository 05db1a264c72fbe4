import type { Core, LeaderRole } from './core.ts';
import { sendHeartbeats } from './leader.ts';
import { progressOf } from './progress.ts';
import { wake } from './quiescence.ts';
import { quorumValue } from './quorum.ts';
import { confirmRound } from './read-confirmation.ts';
import { noticeCommit } from './replication.ts';
import type { ReadIndexRequest } from './types.ts';

// A linearizable read must see every write that was acknowledged before it began. The leader cannot simply answer from its own state,
// because it may have been replaced without knowing it: behind a partition, the others may have elected a new leader and committed
// further writes. Sending each read through the log would be safe, but would cost a write to the disks. A lease would make safety
// depend on clocks.
//
// ReadIndex (thesis §6.4, R6) needs neither. The leader takes its commit index as the read index, and proves that no later leader had
// been elected when the read began. Any replica that has applied the log up to this index may then serve the read. The general proof is
// a round of heartbeats that a quorum answers (read-rounds.ts). A new leader first waits until it has committed an entry of its own
// term, since its commit index may be behind that of its predecessor until then (G6).
//
// The read of a follower often needs no such round. A follower that asks in the leader's term had not voted in a later term when it
// asked, and the leader has not done so either. If the two are a quorum, every election needs one of them, so no later leader was
// elected before the read began. In a group of three voters, such a read therefore costs one message in each direction. The request of
// a follower in quarantine proves nothing, since it may have forgotten a vote.

/** Starts a read of this replica's host, or passes it to the leader. Returns false if no leader is known. */
export function readIndex(core: Core, context: number): boolean {
  const { role, leader } = core;
  wake(core);
  if (role.name === 'leader') {
    role.reads.add({ from: 0, context });
    return true;
  }
  if (leader === 0) return false;
  core.send({
    type: 'read-index-request',
    from: core.id,
    to: leader,
    term: core.term,
    incarnation: core.incarnation,
    context,
    confirms: core.counts,
  });
  return true;
}

export function handleReadIndexRequest(core: Core, message: ReadIndexRequest): void {
  const { role, log } = core;
  const { from, context } = message;
  if (role.name !== 'leader') {
    core.answerRead(from, context, 0, true);
  } else if (isConfirmedBy(core, message)) {
    const progress = progressOf(role, from);
    // The follower can serve the read only when it knows that the entries up to the read index are committed.
    if (progress !== undefined) noticeCommit(core, progress);
    core.answerRead(from, context, log.commit, false);
  } else {
    role.reads.add({ from, context });
  }
}

function isConfirmedBy(core: Core, { from, term, confirms }: ReadIndexRequest): boolean {
  if (!confirms || term !== core.term || !core.knowsCommit) return false;
  return quorumValue(core.config, (id) => (id === core.id || id === from ? 1 : 0)) === 1;
}

/** Whether a round can start. Reads wait until the leader knows how far earlier leaders have committed (G6). */
export function canStartRound(core: Core, role: LeaderRole): boolean {
  return role.reads.canStart && core.knowsCommit;
}

export function startRound(core: Core, role: LeaderRole): void {
  role.reads.start(core.log.commit);
  if (!confirmRound(core, role)) sendHeartbeats(core, role);
}

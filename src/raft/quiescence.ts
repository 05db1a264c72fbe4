import type { Core, LeaderRole } from './core.ts';
import { answerHeartbeat } from './follower.ts';
import { type Progress, progressOf } from './progress.ts';
import { members, voteResult } from './quorum.ts';
import type { Quiesce, ReplicaId } from './types.ts';

// A node has replicas of many groups, and most of them may be idle. In plain Raft each leader would still send heartbeats, so that the
// cost of doing nothing would grow with the number of groups. The leader cannot just stop sending them, because its followers would
// take the silence for a failure and begin an election. It therefore tells them to sleep, and from then on no replica of the group
// ticks or sends (CockroachDB's quiescence, TiKV's hibernating regions). A proposal or a read wakes the group again.
//
// Nothing is sent again while a group sleeps, so nothing may be left to do. The leader must have committed and applied its whole log,
// and every reachable follower must have that log and have answered recently. These replicas must also be a quorum. The message to
// sleep may get lost or arrive late. A follower that misses it runs into its election timeout, which wakes the group. One whose log has
// changed meanwhile answers the leader instead of sleeping.
//
// The price is that a sleeping follower cannot notice that its leader is gone. Instead, the hosts monitor their connections to each
// other, once for all groups. When a host loses the connection to another one, it wakes all its replicas that lead a replica there or
// follow one there. From then on, timeouts decide as usual (G19). Sleeping changes when a failure is noticed, but never what is
// allowed: votes, reads and commits have the same requirements as always (R3, R6).

/** Whether there has been nothing to do for long enough. */
export function mayQuiesce(core: Core, role: LeaderRole): boolean {
  const { quiesceTicks } = core.options;
  return quiesceTicks > 0 && role.idleTicks >= quiesceTicks;
}

/** Whether there is nothing to do, and no reachable follower needs anything. */
export function isIdle(core: Core, role: LeaderRole): boolean {
  const { log, config } = core;
  if (role.transfer !== undefined || role.reads.pending > 0) return false;
  if (config.outgoing.length > 0 || !core.knowsCommit) return false;
  if (log.commit < log.lastIndex || log.applied < log.lastIndex) return false;
  if (log.durable < log.lastIndex) return false;
  // A follower that is unreachable does not keep the group awake as long as the others can commit. It wakes the leader when it
  // returns.
  if (role.followers.some((each) => core.isActive(each) && !isAtRest(core, each))) return false;
  const rests = (id: ReplicaId): boolean => {
    const progress = progressOf(role, id);
    return progress === undefined ? id === core.id : isAtRest(core, progress);
  };
  return voteResult(config, rests) === 'won';
}

// A follower that has not answered the last heartbeats may be about to lose its connection, or may have lost its log.
function isAtRest({ log, options }: Core, { state, match, quarantine, silentTicks }: Progress) {
  const isThere = silentTicks <= 2 * options.heartbeatTicks;
  return isThere && state === 'replicate' && match === log.lastIndex && quarantine === 0;
}

/** Quiesces the whole group. */
export function quiesce(core: Core, role: LeaderRole): void {
  const { lastIndex: index, lastTerm: logTerm } = core.log;
  for (const progress of role.followers) {
    const { id } = progress;
    if (!core.isActive(progress)) continue;
    core.send({
      type: 'quiesce',
      from: core.id,
      to: id,
      term: core.term,
      incarnation: core.incarnation,
      index,
      logTerm,
    });
  }
  core.quiesced = true;
}

/**
 * A follower sleeps only if its log is the same as the leader's. It may differ if the message is old. In this case, a response tells
 * the leader to stay awake. If the response is lost, the election timeout of this replica wakes the group.
 */
export function handleQuiesce(core: Core, message: Quiesce): void {
  const { index, logTerm } = message;
  const { log } = core;
  const isSame = log.lastIndex === index && log.lastTerm === logTerm && log.durable === index;
  if (!isSame || !core.counts || core.installing !== undefined) {
    answerHeartbeat(core, message.from, 0);
    return;
  }
  log.commitTo(index);
  core.quiesced = true;
}

/**
 * Must be called when a replica that may not campaign has not heard a leader for an election timeout: a learner, or a replica whose
 * log was damaged. The replica reports to all members, since the leader may sleep. Until a leader answers, it knows of none: it may
 * have been removed from the group.
 */
export function probeLeader(core: Core): void {
  core.becomeFollower(core.term, 0);
  core.resetElectionTimer();
  if (core.options.quiesceTicks === 0) return;
  const known = members(core.config).map(({ id }) => id);
  for (const id of known.length > 0 ? known : (core.options.contacts ?? [])) {
    if (id !== core.id) answerHeartbeat(core, id, 0);
  }
}

/**
 * Wakes a quiesced replica. If a replica other than the leader woke this follower, it tells the leader, which wakes the others. If
 * the leader is gone, the follower finds that out by its election timeout.
 */
export function wake(core: Core, by = core.id): void {
  const { role } = core;
  if (role.name === 'leader') role.idleTicks = 0;
  if (!core.quiesced) return;
  core.quiesced = false;
  if (role.name === 'leader') {
    // The silence of the followers is counted from here on, and all must be heard again before the group sleeps again.
    for (const progress of role.followers) {
      if (core.isActive(progress)) progress.silentTicks = 0;
    }
    role.heartbeatElapsed = core.options.heartbeatTicks;
  } else {
    core.resetElectionTimer();
    if (core.leader !== by) answerHeartbeat(core, core.leader, 0);
  }
}

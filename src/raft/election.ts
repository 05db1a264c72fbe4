import type { Core, FollowerRole, Votes } from './core.ts';
import { becomeLeader } from './leader.ts';
import { probeLeader, wake } from './quiescence.ts';
import { voteResult, voters } from './quorum.ts';
import type { ReplicaId, Term, VoteRequest, VoteResponse } from './types.ts';

// Elections: Raft paper §5.2 and §5.4.1, with pre-votes as in thesis §9.6.

/**
 * Campaigns, which means that the replica asks the others for their votes. With `transfer`, the leader has asked for it. Then there
 * is no pre-vote, and voters that still hear the leader do not ignore the request (thesis §4.2.3).
 */
export function campaign(core: Core, transfer: boolean): void {
  if (core.role.name === 'leader' || !core.promotable) return;
  wake(core);
  if (core.options.preVote && !transfer) becomePreCandidate(core);
  else becomeCandidate(core, transfer);
}

// Asks the voters if it could win in the next term, which it does not enter yet. This promises nothing, so nothing has to be
// durable. Until the replica enters the next term, late votes of its last election still count. Without them, a group in which
// responses take longer than an election timeout would never get a leader.
function becomePreCandidate(core: Core): void {
  const votes = votesOf(core);
  core.role = { name: 'pre-candidate', preVotes: new Map(), votes };
  core.resetElectionTimer();
  requestVotes(core, 'pre-vote-request', false);
  recordPreVote(core, core.id, true);
}

// The requests are sent when term and vote are durable. Otherwise a crash could take this replica back to the same term with a
// shorter log, and responses to the first requests would still count. For the same reason, its own vote counts only when it is
// durable (see `ownVoteDurable`).
function becomeCandidate(core: Core, transfer: boolean): void {
  core.raiseTerm(core.term + 1);
  core.vote = core.id;
  core.role = { name: 'candidate', votes: new Map() };
  core.resetElectionTimer();
  requestVotes(core, 'vote-request', transfer);
}

function requestVotes(core: Core, type: VoteRequest['type'], transfer: boolean): void {
  const pre = type === 'pre-vote-request';
  for (const { id } of voters(core.config)) {
    if (id === core.id) continue;
    const request: VoteRequest = {
      type,
      from: core.id,
      to: id,
      term: pre ? core.term + 1 : core.term,
      incarnation: core.incarnation,
      lastIndex: core.log.lastIndex,
      lastTerm: core.log.lastTerm,
      transfer,
    };
    if (pre) core.send(request);
    else core.sendAfterWrite(request);
  }
}

/** The votes of this replica's election in the current term, if there was one. */
function votesOf({ role }: Core): Votes | undefined {
  return role.name === 'candidate' || role.name === 'pre-candidate' ? role.votes : undefined;
}

/**
 * Must be called when a hard state with this term and vote is durable. Counts the vote if the replica has voted for itself in the
 * current term.
 */
export function ownVoteDurable(core: Core, term: Term, vote: ReplicaId): void {
  if (term === core.term && vote === core.id) recordVote(core, core.id, true);
}

export function handleVoteResponse(core: Core, message: VoteResponse): void {
  const { from, granted } = message;
  if (message.type === 'vote-response') recordVote(core, from, granted);
  // A response to an earlier pre-vote of this replica has an earlier term.
  else if (!granted || message.term === core.term + 1) recordPreVote(core, from, granted);
}

function recordPreVote(core: Core, from: ReplicaId, granted: boolean): void {
  if (core.role.name !== 'pre-candidate') return;
  switch (resultWith(core, core.role.preVotes, from, granted)) {
    case 'won':
      becomeCandidate(core, false);
      break;
    case 'lost':
      core.becomeFollower(core.term, 0);
      break;
    case 'pending':
      break;
  }
}

function recordVote(core: Core, from: ReplicaId, granted: boolean): void {
  const votes = votesOf(core);
  if (!votes) return;
  switch (resultWith(core, votes, from, granted)) {
    case 'won':
      becomeLeader(core);
      break;
    case 'lost':
      if (core.role.name === 'candidate') core.becomeFollower(core.term, 0);
      break;
    case 'pending':
      // The vote is split, and the replica that could decide it is gone.
      if (!granted && core.failover)
        campaignIn(core, 1 + turnTicks(core) * core.failover.ahead.length);
      break;
  }
}

// Only the first response of each voter counts.
function resultWith(core: Core, votes: Votes, from: ReplicaId, granted: boolean) {
  if (!votes.has(from)) votes.set(from, granted);
  return voteResult(core.config, (id) => votes.get(id));
}

/**
 * Votes for the first candidate that asks in a term, if its log has everything that may be committed. The vote is sent when it is
 * durable. If the candidate asks again, it gets the same response, also after a crash (G3). A pre-vote promises nothing and changes
 * nothing here.
 *
 * A learner votes, too, although it does not count as a voter in its own configuration. This is on purpose, because its
 * configuration may be old. For example, the group has the voters A and B and the learner C. The leader A makes C a voter and
 * crashes when only A and B have the entry. B now needs the vote of C to be elected. C has not received the entry yet and still
 * considers itself a learner. If C refused, there would be no leader although two of three voters are alive. The vote is safe,
 * since B counts only the votes of voters in its own configuration.
 */
export function handleVoteRequest(core: Core, message: VoteRequest): void {
  if (!core.counts) return;
  const pre = message.type === 'pre-vote-request';
  const free =
    core.vote === message.from ||
    (core.vote === 0 && core.leader === 0) ||
    (pre && message.term > core.term);
  const granted = free && core.log.isUpToDate(message.lastIndex, message.lastTerm);
  if (pre) {
    respondPreVote(core, message, granted);
    if (core.failover && core.role.name === 'follower' && free) yieldOrOvertake(core, granted);
    return;
  }
  if (granted) {
    core.vote = message.from;
    core.resetElectionTimer();
  }
  core.sendAfterWrite(voteResponse(core, message.from, granted));
}

function voteResponse(core: Core, to: ReplicaId, granted: boolean): VoteResponse {
  const { id: from, term, incarnation } = core;
  return { type: 'vote-response', from, to, term, incarnation, granted };
}

function respondPreVote(core: Core, message: VoteRequest, granted: boolean): void {
  core.send({
    type: 'pre-vote-response',
    from: core.id,
    to: message.from,
    // A refusal has this replica's own term, from which a candidate that is behind learns the newer one.
    term: granted ? message.term : core.term,
    incarnation: core.incarnation,
    granted,
  });
}

/** Refuses the vote to a candidate of an older term. The response tells it the newer term. */
export function rejectOldCandidate(core: Core, message: VoteRequest): void {
  if (!core.counts) return;
  if (message.type === 'pre-vote-request') respondPreVote(core, message, false);
  else core.send(voteResponse(core, message.from, false));
}

/**
 * Leader stickiness: a leader and replicas that hear one ignore elections (thesis §4.2.3, §9.6). A replica that was cut off from
 * the others can therefore not depose a working leader. This needs CheckQuorum, since otherwise a leader without followers would be
 * kept.
 */
export function sticksToLeader(core: Core, message: VoteRequest): boolean {
  if (!core.options.checkQuorum || message.transfer || core.leader === 0) return false;
  return core.role.name === 'leader' || core.electionElapsed < core.options.electionTicks;
}

export function tickElection(core: Core): void {
  core.electionElapsed++;
  if (core.failover && core.failover.ticks-- === 0) core.failover = undefined;
  if (core.electionElapsed >= core.electionTimeout) {
    if (core.promotable) campaign(core, false);
    else probeLeader(core);
  } else if (core.failover && core.role.name === 'pre-candidate') {
    // A voter ignores the request until it has lost the leader, too.
    requestVotes(core, 'pre-vote-request', false);
  }
}

/**
 * The leader is gone, so the rest of the election timeout is not awaited (R10). The other replicas learn the same from their own
 * connections. If they do not, they ignore the pre-votes, and the leader stays. The replicas campaign one after the other, beginning at the
 * next tick, so that they do not split the vote.
 */
export function forgetLeader(core: Core, role: FollowerRole): void {
  beginFailover(core, role.leader);
  role.leader = 0;
}

/**
 * A replica other than the leader is gone, so that a failover does not wait for its turn. If it is the candidate that has this replica's
 * vote, it is treated like a leader. That happens once in a term, since further reports would cut short the time of a live candidate.
 */
export function skipTurnOf(core: Core, id: ReplicaId): void {
  const isWaiting = core.role.name === 'follower' && core.leader === 0;
  if (isWaiting && core.vote === id && core.failoverTerm < core.term) beginFailover(core, id);
  const { failover } = core;
  if (!failover?.ahead.includes(id)) return;
  failover.ahead = failover.ahead.filter((other) => other !== id);
  if (core.role.name === 'follower') core.electionTimeout -= turnTicks(core);
}

function beginFailover(core: Core, gone: ReplicaId): void {
  const ahead = candidatesAhead(core, gone);
  core.failover = { ticks: core.options.electionTicks, ahead };
  core.failoverTerm = core.term;
  campaignIn(core, 1 + turnTicks(core) * ahead.length);
}

/** A follower that is waiting for its turn gives a candidate time to win, or campaigns at once if the candidate's log is too short. */
function yieldOrOvertake(core: Core, mayWin: boolean): void {
  if (mayWin) core.resetElectionTimer();
  else campaign(core, false);
}

function campaignIn(core: Core, ticks: number): void {
  core.electionElapsed = 0;
  core.electionTimeout = ticks;
}

/** The time between the campaigns of two replicas in a failover. */
function turnTicks({ options }: Core): number {
  return Math.ceil(options.electionTicks / 5);
}

// The first replica to campaign differs from group to group, so that one node does not become the leader of all of them.
function candidatesAhead({ id: self, config }: Core, leader: ReplicaId): readonly ReplicaId[] {
  const others = voters(config).filter(({ id }) => id !== leader);
  const place = others.findIndex(({ id }) => id === self);
  const first = others[0];
  if (first === undefined || place < 0) return [];
  const turnAt = (at: number) => (at + first.id) % others.length;
  return others.filter((_, at) => turnAt(at) < turnAt(place)).map(({ id }) => id);
}

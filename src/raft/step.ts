import type { Core } from './core.ts';
import {
  campaign,
  handleVoteRequest,
  handleVoteResponse,
  rejectOldCandidate,
  sticksToLeader,
} from './election.ts';
import {
  handleAppend,
  handleCommitNotice,
  handleHeartbeat,
  handleSnapshotRequest,
  noteLeaderContact,
  rejectOldLeader,
} from './follower.ts';
import { assertNever, broken } from './invariant.ts';
import { handleQuiesce, wake } from './quiescence.ts';
import { findMember } from './quorum.ts';
import { handleRoundAnswer } from './read-confirmation.ts';
import { handleReadIndexRequest } from './reads.ts';
import { handleAppendResponse, handleHeartbeatResponse } from './replication.ts';
import type { Message } from './types.ts';

/** The messages of leaders and candidates. They are accepted from senders that are not in the configuration. */
const FROM_NON_MEMBERS: ReadonlySet<Message['type']> = new Set<Message['type']>([
  'pre-vote-request',
  'vote-request',
  'append-request',
  'heartbeat',
  'commit-notice',
  'quiesce',
  'snapshot-request',
  'timeout-now',
]);

/** Handles a message from another replica. It first checks the sender, then compares the terms, and then handles the content. */
export function step(core: Core, message: Message): void {
  if (message.to !== core.id || message.from === core.id || !isFromMember(core, message)) return;
  if (!Number.isSafeInteger(message.term) || message.term < 0) {
    throw broken('message term', { type: message.type, from: message.from, term: message.term });
  }
  if (core.quiesced) wake(core, message.from);
  if (message.term < core.term) stepOlder(core, message);
  else if (message.term === core.term || stepNewer(core, message)) stepCurrent(core, message);
}

// Whether a message is accepted from its sender (R7). A member with another incarnation is another replica, whatever its id is. A
// replica without a configuration accepts messages from everyone, since it must hear the leader that added it. The log of this
// replica may end before the entry that made the sender a member. If such leaders and candidates were ignored, a group could stall although
// a majority is alive (thesis §4.1).
function isFromMember(core: Core, message: Message): boolean {
  if (core.isMember(message.from, message.incarnation)) return true;
  if (core.config.incoming.length === 0) return !core.canVote;
  return findMember(core.config, message.from) === undefined && FROM_NON_MEMBERS.has(message.type);
}

// Handles a message of an older term. Leaders and candidates get a response, since they might not learn the newer term otherwise.
// Stale responses are dropped. A request for a read index is served, since the index is correct whatever term the follower is in.
function stepOlder(core: Core, message: Message): void {
  switch (message.type) {
    case 'vote-request':
    case 'pre-vote-request':
      rejectOldCandidate(core, message);
      break;
    case 'append-request':
    case 'heartbeat':
    case 'commit-notice':
    case 'quiesce':
    case 'snapshot-request':
      rejectOldLeader(core, message.from);
      break;
    case 'read-index-request':
      handleReadIndexRequest(core, message);
      break;
    default:
      break;
  }
}

// Handles the term of a message that is newer than this replica's. The replica becomes a follower in that term (Raft paper §5.1).
// There are two exceptions: a pre-vote request has a term that no replica has entered yet, and leader stickiness ignores vote
// requests. Returns false if the message is to be dropped.
function stepNewer(core: Core, message: Message): boolean {
  switch (message.type) {
    case 'vote-request':
      if (sticksToLeader(core, message)) return false;
      core.becomeFollower(message.term, 0);
      return true;
    case 'pre-vote-request':
      return !sticksToLeader(core, message);
    case 'pre-vote-response':
      if (!message.granted) core.becomeFollower(message.term, 0);
      return true;
    case 'append-request':
    case 'heartbeat':
    case 'commit-notice':
    case 'quiesce':
    case 'snapshot-request':
      core.becomeFollower(message.term, message.from);
      return true;
    default:
      core.becomeFollower(message.term, 0);
      return true;
  }
}

function stepCurrent(core: Core, message: Message): void {
  const { role } = core;
  switch (message.type) {
    case 'vote-request':
    case 'pre-vote-request':
      handleVoteRequest(core, message);
      break;
    case 'vote-response':
    case 'pre-vote-response':
      handleVoteResponse(core, message);
      break;
    case 'append-request':
    case 'heartbeat':
    case 'commit-notice':
    case 'quiesce':
    case 'snapshot-request':
      stepFromLeader(core, message);
      break;
    case 'append-response':
      if (role.name === 'leader') handleAppendResponse(core, role, message);
      break;
    case 'heartbeat-response':
      if (role.name === 'leader') {
        handleHeartbeatResponse(core, role, message);
        handleRoundAnswer(core, role, message);
      }
      break;
    case 'read-index-request':
      handleReadIndexRequest(core, message);
      break;
    case 'read-index-response':
      core.answerRead(0, message.context, message.index, message.rejected);
      break;
    case 'timeout-now':
      if (role.name === 'follower') campaign(core, true);
      break;
    default:
      assertNever(message);
  }
}

type LeaderMessage = Extract<
  Message,
  { type: 'append-request' | 'heartbeat' | 'commit-notice' | 'quiesce' | 'snapshot-request' }
>;

function stepFromLeader(core: Core, message: LeaderMessage): void {
  const { leader } = core;
  if (leader !== 0 && leader !== message.from) {
    throw broken('two leaders in one term', { term: core.term, leader, other: message.from });
  }
  noteLeaderContact(core, message.from);
  switch (message.type) {
    case 'append-request':
      handleAppend(core, message);
      break;
    case 'heartbeat':
      handleHeartbeat(core, message);
      break;
    case 'commit-notice':
      handleCommitNotice(core, message);
      break;
    case 'quiesce':
      handleQuiesce(core, message);
      break;
    case 'snapshot-request':
      handleSnapshotRequest(core, message);
      break;
  }
}

/**
 * One replica of one Raft group on one node: it drives Raft, the log, the engine and a state machine together.
 *
 * Input: proposals and reads of this node, messages of the other replicas, and ticks. Output: messages, writes to the log, and
 * exactly one response to each proposal and read.
 *
 * It assumes that the node calls `tick` every {@link TICK_MS}, and `collect` and then `applyCommitted` at the end of each turn in
 * which the replica called `schedule`. In between, the node flushes the log. Writes to the log must become durable in the order of
 * the calls, and the state machine must be deterministic.
 *
 * It promises that a message is sent only when everything that it relies on is durable (R1), that a majority has the entry of a
 * proposal that was answered with `applied`, that the engine's durable state is never ahead of the log, and that the log is trimmed
 * only up to that state (E1, L3).
 */

export { ApplySlice } from './apply-slice.ts';
export { type MemberPlan, nextMembership } from './membership.ts';
export type { EntryName, ReplicaHost, ReplicaLimits } from './options.ts';
export { Priorities } from './priorities.ts';
export { type RecoveredLog, readRecovered } from './recovered-log.ts';
export { Replica } from './replica.ts';
export type { PieceReply, PieceRequest } from './snapshot-pieces.ts';
export { SnapshotWork } from './snapshot-work.ts';
export type { Applied, StateMachine } from './state-machine.ts';
export type { ProposalResult } from './waiters.ts';

import type { Core, LeaderRole } from './core.ts';
import { progressOf } from './progress.ts';
import { quorumValue } from './quorum.ts';
import type { HeartbeatResponse } from './types.ts';

/**
 * Answers the reads of the current round if a quorum has confirmed it. The confirmations prove that no later leader had been elected
 * when the round began. Returns false if there is no round or a quorum has yet to respond.
 */
export function confirmRound(core: Core, role: LeaderRole): boolean {
  const { current } = role.reads;
  if (current === 0) return false;
  const reached = quorumValue(core.config, (id) =>
    id === core.id ? current : (progressOf(role, id)?.round ?? 0),
  );
  if (reached < current) return false;
  const { index, reads } = role.reads.confirm();
  for (const read of reads) core.answerRead(read.from, read.context, index, false);
  // A busy leader has not told its followers of the commit index yet.
  if (core.isBusy) role.sendDue = true;
  return true;
}

export function handleRoundAnswer(core: Core, role: LeaderRole, message: HeartbeatResponse): void {
  const progress = progressOf(role, message.from);
  if (progress === undefined || message.round <= progress.round) return;
  progress.round = message.round;
  confirmRound(core, role);
}

import type { Core, LeaderRole } from './core.ts';
import { type Progress, progressOf } from './progress.ts';
import { wake } from './quiescence.ts';
import { finishTransfer } from './replication.ts';
import type { ReplicaId } from './types.ts';

// Leadership transfer (thesis §3.10, R8). The leader stops accepting proposals, sends the target what it lacks, and then sends
// TimeoutNow, after which the target campaigns at once. If this has not succeeded after an election timeout, the leader accepts
// proposals again.

/** Returns false if `to` cannot take over because it is not a voter or is this replica. */
export function transferLeader(core: Core, role: LeaderRole, to: ReplicaId): boolean {
  const progress = progressOf(role, to);
  if (progress === undefined || !canLead(core, progress)) return false;
  wake(core);
  role.transfer = { to, ticks: 0 };
  // An append in flight to the target may be lost. An empty append finds that out before the next heartbeat does.
  progress.poke = progress.match < progress.next - 1;
  role.sendDue = true;
  finishTransfer(core, role, progress);
  return true;
}

// A voter that is about to be removed cannot lead.
function canLead({ config }: Core, { id, quarantine }: Progress): boolean {
  return quarantine === 0 && config.incoming.some((member) => member.id === id);
}

/** Hands leadership to the follower that can take over soonest. If no follower answers, the leader only steps down. */
export function stepDown(core: Core, role: LeaderRole): void {
  if (role.transfer !== undefined) return;
  wake(core);
  let best: Progress | undefined;
  for (const progress of role.followers) {
    if (progress.state === 'snapshot' || !core.isActive(progress)) continue;
    if (!canLead(core, progress)) continue;
    if (best === undefined || progress.match > best.match) best = progress;
  }
  if (best === undefined) core.becomeFollower(core.term, 0);
  else transferLeader(core, role, best.id);
}

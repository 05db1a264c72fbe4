import type { Core } from './core.ts';
import { becomeLeader } from './leader.ts';
import { change } from './membership.ts';
import { wake } from './quiescence.ts';

/**
 * Makes this replica the only voter of its group and its leader without the agreement of the others. This is for a group that has
 * lost most of its voters permanently. Writes that only the lost replicas had are lost, acknowledged or not, and all entries of this
 * replica are committed. If the lost replicas came back, the group would have two leaders, so the caller must make sure that they
 * do not.
 *
 * The replica campaigns in the next term. Term and configuration are written together, so that nothing has happened if a crash
 * comes before that. Plans below `plan` are refused from then on, since they may name former members whose logs contradict this one.
 * Returns false if this replica may not vote because it does not know every promise that it has made.
 */
export function becomeSoleVoter(core: Core, plan: number): boolean {
  if (!mayBeSoleVoter(core)) return false;
  wake(core);
  if (core.role.name !== 'follower') core.becomeFollower(core.term, 0);
  core.raiseTerm(core.term + 1);
  core.vote = core.id;
  core.role = { name: 'candidate', votes: new Map([[core.id, true]]) };
  change(core, becomeLeader(core), {
    incoming: [{ id: core.id, incarnation: core.incarnation }],
    outgoing: [],
    learners: [],
    plan: Math.max(plan, core.config.plan),
  });
  return true;
}

/**
 * The configuration need not name this replica. A new learner's first snapshot may be older than the entry that adds the learner, and still
 * have committed entries that no other replica has.
 */
export function mayBeSoleVoter({ counts, installing }: Core): boolean {
  return counts && installing === undefined;
}

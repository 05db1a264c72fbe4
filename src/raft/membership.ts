import { encodeConfig } from './configs.ts';
import type { Core, LeaderRole } from './core.ts';
import { broken } from './invariant.ts';
import { Progress, progressOf } from './progress.ts';
import { wake } from './quiescence.ts';
import { findMember, findVoter, members } from './quorum.ts';
import { confirmRound } from './read-confirmation.ts';
import type { Config, ConfigOutcome, Index, Member, Membership } from './types.ts';

// Changes of membership by joint consensus (Raft paper §6, thesis §4.3, R7). The leader first appends an entry with the old and the
// new voters, and every decision needs majorities of both. Once this entry is committed, the leader appends one with the new voters
// alone. Learners are added and removed with one entry, since they decide nothing.

/** See `Raft.proposeConfig`. */
export function proposeConfig(core: Core, target: Membership): ConfigOutcome {
  const { role, log, config, configs, leader } = core;
  if (role.name !== 'leader') return { accepted: false, reason: 'not-leader', leader };
  if (role.transfer !== undefined) return { accepted: false, reason: 'transferring', leader };
  if (config.outgoing.length > 0 || configs.index > log.commit) {
    return { accepted: false, reason: 'changing', leader };
  }
  if (!core.knowsCommit) return { accepted: false, reason: 'not-ready', leader };
  const { voters, learners, plan } = target;
  if (plan < config.plan) return { accepted: false, reason: 'old-plan', leader };
  checkMembership(config, target);
  const isNew = ({ id }: Member) => findVoter(config, id) === undefined;
  const isJoint = voters.some(isNew) || voters.length !== config.incoming.length;
  if (!isJoint && isSame(learners, config.learners) && plan === config.plan) {
    return { accepted: false, reason: 'known', leader };
  }
  for (const { id } of voters.filter(isNew)) {
    const progress = progressOf(role, id);
    if (progress === undefined || !isCaughtUp(core, progress)) {
      return { accepted: false, reason: 'not-caught-up', leader };
    }
  }
  for (const progress of role.followers) {
    progress.isPromoted ||= voters.some((voter) => voter.id === progress.id && isNew(voter));
  }
  wake(core);
  const outgoing = isJoint ? config.incoming : [];
  return {
    accepted: true,
    index: change(core, role, { incoming: voters, outgoing, learners, plan }),
    term: core.term,
  };
}

/**
 * Continues a change of membership. Must be called when a leader has committed something. Any leader that finds a committed joint
 * configuration ends it (G15). A leader that is no longer a voter steps down once its removal is committed (thesis §4.2.2, G13).
 */
export function finishChange(core: Core, role: LeaderRole): void {
  const { config, configs, log } = core;
  if (!core.isJoint && findVoter(config, core.id) !== undefined) return;
  if (configs.index > log.commit || !core.knowsCommit) return;
  if (core.isJoint) {
    change(core, role, { ...config, outgoing: [] });
  } else {
    // The follower with the longest log is asked to campaign, so that the group need not wait for an election timeout. One that was a
    // voter before comes first, if it has all committed entries.
    const able = role.followers.filter(
      ({ id, quarantine }) => quarantine === 0 && findVoter(config, id) !== undefined,
    );
    const settled = able.filter(({ isPromoted, match }) => !isPromoted && match >= log.commit);
    const best = (settled.length > 0 ? settled : able).reduce<Progress | undefined>(
      (a, b) => (a === undefined || b.match > a.match ? b : a),
      undefined,
    );
    if (best)
      core.send({
        type: 'timeout-now',
        from: core.id,
        to: best.id,
        term: core.term,
        incarnation: core.incarnation,
      });
    core.becomeFollower(core.term, 0);
  }
}

/** Updates the followers of a leader after a change of the configuration: new members get a `Progress`, and removed ones lose theirs. */
export function followMembers(core: Core, role: LeaderRole): void {
  const { id: self, config, log, options } = core;
  role.followers = members(config)
    .filter(({ id }) => id !== self)
    .map(
      (member) =>
        progressOf(role, member.id) ??
        new Progress(member, log.lastIndex + 1, options.inflightBytesMax),
    );
}

/** Appends an entry with the configuration, which is in force from then on (G11). */
export function change(core: Core, role: LeaderRole, config: Config): Index {
  const data = encodeConfig(config);
  const index = core.append('config', data);
  core.configs.append([{ index, term: core.term, kind: 'config', data }]);
  core.onConfig();
  followMembers(core, role);
  // The members that had not answered the read round may have been removed.
  confirmRound(core, role);
  role.sendDue = true;
  return index;
}

/**
 * Whether the follower needs only entries that are in the leader's memory. As a voter, it could then acknowledge new entries at
 * once.
 */
function isCaughtUp(core: Core, { state, match, quarantine, silentTicks }: Progress): boolean {
  const isThere = quarantine === 0 && silentTicks < core.options.electionTicks;
  return isThere && state === 'replicate' && match + 1 >= core.log.firstIndex;
}

function checkMembership(config: Config, { voters, learners }: Membership): void {
  const all = [...voters, ...learners];
  const isTwice = new Set(all.map(({ id }) => id)).size < all.length;
  const isOther = all.some(({ id, incarnation }) => {
    const known = findMember(config, id);
    return known !== undefined && known.incarnation !== incarnation;
  });
  if (voters.length > 0 && !isTwice && !isOther) return;
  throw broken('membership', { members: JSON.stringify({ voters, learners }) });
}

function isSame(a: readonly Member[], b: readonly Member[]): boolean {
  return a.length === b.length && a.every(({ id }) => b.some((other) => other.id === id));
}

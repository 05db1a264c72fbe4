import {
  type Config,
  type Member,
  type Membership,
  type Message,
  majority,
  type ReplicaId,
  type Term,
  voters as votersOf,
} from '../../raft/index.ts';

/** The voters that a group is to have according to the newest plan of the controller that this node knows. */
export interface MemberPlan {
  /** See `Config.plan`. */
  readonly number: number;
  readonly voters: readonly Member[];
}

/**
 * Returns the next step of a group towards the voters of a plan (R7). First, the configuration takes the number of the plan, and
 * missing voters are added as learners. When all of them have caught up (`canVote`), the voters change together by joint consensus.
 * Returns undefined if the group must wait or is done. Raft refuses the step if the group follows a newer plan already.
 */
export function nextMembership(
  config: Config,
  wanted: MemberPlan,
  canVote: (id: ReplicaId) => boolean,
): Membership | undefined {
  const { incoming, outgoing, learners, plan } = config;
  const { number, voters } = wanted;
  if (outgoing.length > 0) return undefined;
  const missing = voters.filter(
    (member) => !includesMember(incoming, member) && !includesMember(learners, member),
  );
  const staying = learners.filter((member) => includesMember(voters, member));
  if (number !== plan || missing.length > 0 || staying.length < learners.length) {
    return { voters: incoming, learners: [...staying, ...missing], plan: number };
  }
  if (!staying.every(({ id }) => canVote(id))) return undefined;
  // The present voters may have a majority while those that are to stay have none. The joint configuration would stop the group, and
  // could not be taken back.
  if (voters.filter(({ id }) => canVote(id)).length < majority(voters)) return undefined;
  const isDone =
    incoming.length === voters.length && incoming.every((one) => includesMember(voters, one));
  return isDone ? undefined : { voters, learners: [], plan: number };
}

/** Returns messages of the term's leader that make the other voters elect a new leader at once. */
export function electionCalls(config: Config, from: ReplicaId, term: Term): readonly Message[] {
  const voters = votersOf(config);
  const { incarnation } = voters.find(({ id }) => id === from) ?? {};
  if (incarnation === undefined) return [];
  const others = voters.filter(({ id }) => id !== from);
  return others.map(({ id: to }) => ({ type: 'timeout-now', from, to, term, incarnation }));
}

function includesMember(members: readonly Member[], { id }: Member): boolean {
  return members.some((member) => member.id === id);
}

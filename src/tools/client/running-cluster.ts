import { derived } from '../../base/collections/index.ts';
import type { NodeList } from './node-list.ts';
import type { PoolMember } from './pool-member.ts';

/** The ids that were seen longest ago are forgotten above this number. It is several times the processes of the largest cluster. */
const PROCESSES_MAX = 4_096;

/**
 * Decides which members of a pool belong to one running cluster (FO2).
 *
 * A copy of the data directories has the same cluster id and the same node names, and lists the addresses of the original. It cannot copy
 * the ids of processes, which are not stored. A member therefore belongs to the cluster if its process, or one to which that is connected,
 * is known from the list of another member. This carries over from one restart of a node to the next.
 */
export class RunningCluster {
  readonly id: string;
  /** The last list with which each member was admitted. */
  readonly #admitted = new WeakMap<PoolMember, NodeList>();
  readonly #current = new Set<PoolMember>();
  /** In the order in which they were last seen. */
  readonly #processes = new Set<string>();
  #hasWorked = false;

  /** The cluster is the one in which the founder has written this list. */
  constructor(founder: PoolMember, list: NodeList) {
    this.id = list.cluster;
    this.#admit(founder, list);
  }

  /** Whether no member has been seen to work yet. The founder may then be cut off from its peers, and unable to vouch for them. */
  get isProvisional(): boolean {
    return !this.#hasWorked;
  }

  /** Whether the member belonged to this cluster at its last response. */
  includes(member: PoolMember): boolean {
    return this.#current.has(member);
  }

  hasIncluded(member: PoolMember): boolean {
    return this.#admitted.has(member);
  }

  /** Must be called when the list of a member has changed. */
  update(members: readonly PoolMember[]): void {
    this.#current.clear();
    // A member that is admitted may vouch for one that was passed over before.
    for (let size = -1; size < this.#current.size; ) {
      size = this.#current.size;
      for (const member of members) {
        const { list } = member;
        if (list && !this.#current.has(member) && this.#belongs(list)) this.#admit(member, list);
      }
    }
  }

  #belongs(list: NodeList): boolean {
    return list.cluster === this.id && processesIn(list).some((id) => this.#processes.has(id));
  }

  #admit(member: PoolMember, list: NodeList): void {
    this.#current.add(member);
    this.#hasWorked ||= worksWithPeers(member);
    const isKnown = this.#admitted.get(member) === list && this.#processes.has(list.process ?? '');
    this.#admitted.set(member, list);
    if (isKnown) return;
    for (const id of processesIn(list)) {
      this.#processes.delete(id);
      this.#processes.add(id);
    }
    for (const id of this.#processes) {
      if (this.#processes.size <= PROCESSES_MAX) break;
      this.#processes.delete(id);
    }
  }
}

export interface Succession {
  /** The member whose cluster replaces the current one. Undefined: the pool stays where it is. */
  readonly founder: PoolMember | undefined;
  /** The case that applies, as docs/internals/failover.md names it. */
  readonly reason:
    | 'endpoint-decides'
    | 'endpoint-has-no-list'
    | 'seed-lists-endpoint'
    | 'cluster-responds'
    | 'seed-has-peers'
    | 'majority-restarted'
    | 'no-successor';
}

/**
 * Decides which cluster gets the calls (FO2). The endpoint, which is the first member, decides. Others stand in only for what it cannot say.
 * `isUnreachable` says that its last probe has failed.
 */
export function nextFounder(
  current: RunningCluster | undefined,
  members: readonly PoolMember[],
  isUnreachable: boolean,
): Succession {
  const endpoint = members[0] as PoolMember;
  const responding = members.filter(({ list, state }) => list && state !== 'down');
  const insiders = responding.filter((member) => current?.includes(member));
  const outsiders = responding.filter((member) => !current?.includes(member));
  // A node that has just restarted or is cut off has no peers by which it could be recognized.
  const decides = endpoint.list?.cluster !== current?.id || worksWithPeers(endpoint);
  if (outsiders.includes(endpoint) && decides)
    return { founder: endpoint, reason: 'endpoint-decides' };
  const others = members.filter((member) => member.isSeed && member !== endpoint);
  const seeds = others.filter((member) => outsiders.includes(member));
  // A copy lists the addresses of its original, but is not reached at one of them.
  const isPeer = (member: PoolMember) => member.hasOwnAddress && member.lists(endpoint);
  const mayVote = others.every((member) => member.wasProbed && !isPeer(member));
  const standIn = (candidates: readonly PoolMember[]) =>
    best(candidates.filter((one) => isPeer(one) || (mayVote && isInMajority(one, candidates))));
  if (!current) {
    const founder = isUnreachable ? standIn(seeds) : best(seeds.filter(isPeer));
    return { founder, reason: 'endpoint-has-no-list' };
  }
  const isGuess =
    !current.hasIncluded(endpoint) && !members.some((one) => current.includes(one) && isPeer(one));
  if (isGuess && !endpoint.list && seeds.some(isPeer))
    return { founder: standIn(seeds), reason: 'seed-lists-endpoint' };
  const hasSameClusterId = (one: PoolMember) =>
    one.list?.cluster === current.id && worksWithPeers(one);
  if (insiders.length > 0 && !current.isProvisional)
    return { founder: undefined, reason: 'cluster-responds' };
  // The cluster is known only from a node without peers, or all nodes have restarted. A copy would have to take over most of their addresses.
  const former = outsiders.filter(
    (member) => hasSameClusterId(member) && current.hasIncluded(member),
  );
  // A seed that was never admitted to a working cluster may have been a copy all along.
  const mayBelong = (one: PoolMember) =>
    current.isProvisional || former.includes(one) || isPeer(one);
  const seed = standIn(seeds.filter(hasSameClusterId).filter(mayBelong));
  if (seed) return { founder: seed, reason: 'seed-has-peers' };
  const founder = former.find((one) => hasMajority(one, former));
  return { founder, reason: founder ? 'majority-restarted' : 'no-successor' };
}

function best(members: readonly PoolMember[]): PoolMember | undefined {
  return members.find(worksWithPeers) ?? members[0];
}

/** Whether more than half of the members may belong to the same running cluster as this one. */
function isInMajority(member: PoolMember, members: readonly PoolMember[]): boolean {
  const ids = member.list ? processesIn(member.list) : [];
  const agrees = (other: PoolMember) => {
    const { list } = other;
    if (!list || list.cluster !== member.list?.cluster) return false;
    if (!worksWithPeers(member) || !worksWithPeers(other)) return true;
    return processesIn(list).some((id) => ids.includes(id));
  };
  return 2 * members.filter(agrees).length > members.length;
}

/** A node that has lost its peers stays ready for a moment, so it must also see another ready node, if there are others. */
function worksWithPeers({ isReady, list }: PoolMember): boolean {
  const others = list?.nodes.filter(({ name }) => name !== list.node) ?? [];
  return isReady && (others.length === 0 || others.some(({ ready }) => ready));
}

/** Whether the members that are connected to this one are most of its cluster. */
function hasMajority({ list }: PoolMember, members: readonly PoolMember[]): boolean {
  if (!list) return false;
  const processes = processesIn(list);
  const connected = members.filter((other) => processes.includes(other.list?.process ?? ''));
  return 2 * new Set(connected.map((other) => other.list?.node)).size > list.nodes.length;
}

export const processesIn = derived(({ process, peers = [] }: NodeList): readonly string[] =>
  process === undefined ? [] : [process, ...peers],
);

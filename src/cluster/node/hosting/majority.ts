import { ELECTION_TICKS } from '../../../base/timing/index.ts';
import type { Member } from '../../../raft/index.ts';
import {
  type GroupRecord,
  type NodeName,
  replicaNodesOf,
} from '../../../state/controller/index.ts';
import type { Replica } from '../../group/index.ts';
import {
  faultTolerance,
  OVERDUE_MS,
  toleratedVoterFailures,
  type Voter,
} from '../quorum/quorum.ts';
import type { DiskSpaceMonitor } from './disk-space-monitor.ts';
import type { Replicas } from './replicas.ts';

type Names = Pick<Replicas, 'roster' | 'nodeOf' | 'replicaOn'>;

interface Viewer {
  readonly self: NodeName;
  readonly replicas: Replicas;
}

interface Witness extends Viewer {
  readonly diskSpace: Pick<DiskSpaceMonitor, 'isFullOn'>;
  readonly lostDirectory: string | undefined;
}

type Reaches = (node: NodeName) => boolean;

/**
 * Whether the node `self` reaches a majority of the group's voters. Only a replica knows the voters. For other nodes the result is
 * false if they reach none of the replicas, and otherwise undefined.
 */
export function reachesMajority(
  { self, replicas }: Viewer,
  group: GroupRecord,
  reaches: Reaches,
): boolean | undefined {
  const replica = replicas.get(group.id);
  const isReached = ({ id }: Member) => {
    const node = replicas.nodeOf(group.id, id);
    return node !== undefined && reaches(node);
  };
  const halves = replica ? halvesOf(replica) : [];
  if (halves.length > 0)
    return halves.every((voters) => toleratedVoterFailures(voters, isReached) >= 0);
  return replicaNodesOf(group).some((name) => name !== self && reaches(name)) ? undefined : false;
}

/**
 * How many further hosts these groups can lose, as far as the node `self` knows without asking others. Only a leader knows which voters
 * keep up, and each node knows only its own links, so that the doctor's number is the lowest one of all nodes (O8).
 */
export function localFaultTolerance(
  { self, replicas, diskSpace, lostDirectory }: Witness,
  groups: readonly GroupRecord[],
  reaches: Reaches,
): number {
  const stopped = new Set(replicas.broken.map(({ replica }) => replica.group));
  let hosts = Number.POSITIVE_INFINITY;
  for (const group of groups) {
    const replica = replicas.get(group.id);
    const isUnable = lostDirectory !== undefined || stopped.has(group.id);
    const works = (node: NodeName) =>
      reaches(node) && !diskSpace.isFullOn(node) && !(isUnable && node === self);
    const planned = group.replicas.map(({ node }) => ({ node, counts: works(node) }));
    const present = replica ? voterSetsOf(replicas, replica, works) : [];
    hosts = Math.min(hosts, faultTolerance({ sets: [planned, ...present], isCertain: true }));
  }
  return Math.max(0, hosts);
}

/**
 * The voters that Raft has now: one set, two during a joint change, and none if the replica has yet to be added. A voter counts if its replica
 * exists and `works` agrees. A leader also requires that it takes its entries.
 */
export function voterSetsOf(
  names: Names,
  replica: Replica,
  works: (node: NodeName, member: Member) => boolean = () => true,
): readonly (readonly Voter[])[] {
  const { group, raft, status, behind } = replica;
  const keepsUp = ({ id }: Member) => {
    if (id === replica.id) return raft.quarantine === 0;
    const follower = status.followers.find((one) => one.id === id);
    if (!follower) return true;
    const { state, quarantine, silentTicks } = follower;
    const isBehind = behind.some((one) => one.id === id && one.ms >= OVERDUE_MS);
    return state !== 'snapshot' && quarantine === 0 && silentTicks < ELECTION_TICKS && !isBehind;
  };
  const voterOf = (member: Member): Voter => {
    const node = names.nodeOf(group, member.id);
    if (node === undefined) return { node: formerNodeOf(names, member), counts: false };
    // A node deletes a damaged replica when it gets the new one, long before the group has exchanged the voters.
    const exists = names.replicaOn(group, node) === member.id;
    return { node, counts: exists && keepsUp(member) && works(node, member) };
  };
  // Until the end of a joint change is committed, another leader may still need the former voters.
  const isEnding =
    replica.isLeader && raft.configIndex > raft.commit && raft.config.outgoing.length === 0;
  const former = isEnding ? raft.configAt(raft.configIndex - 1).outgoing : [];
  const sets = former.length > 0 ? [...halvesOf(replica), former] : halvesOf(replica);
  return sets.map((members) => members.map(voterOf));
}

function formerNodeOf({ roster: { nodes, removed } }: Names, { incarnation }: Member): NodeName {
  const isIt = (node: { readonly incarnation: string }) => node.incarnation === incarnation;
  return (removed.findLast(isIt) ?? nodes.find(isIt))?.name ?? '';
}

function halvesOf({ raft: { config } }: Replica): readonly (readonly Member[])[] {
  return [config.incoming, config.outgoing].filter(({ length }) => length > 0);
}

import { PROBATION_MS } from '../../../base/timing/index.ts';
import { findVoter, type ReplicaId } from '../../../raft/index.ts';
import { type GroupRecord, holdersOf, type NodeName } from '../../../state/controller/index.ts';
import type { Replica } from '../../group/index.ts';
import { spareVoters } from '../status/tolerance.ts';
import type { DiskSpaceMonitor } from './disk-space-monitor.ts';
import type { Replicas } from './replicas.ts';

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
  const spare = spareInConfig(replicas, group, reaches);
  if (spare !== undefined) return spare >= 0;
  return holdersOf(group).some((name) => name !== self && reaches(name)) ? undefined : false;
}

/**
 * How many further hosts these groups can lose, as far as the node `self` knows without asking others. Only a leader knows which voters
 * are in quarantine or far behind, so that the doctor's number is the lowest one of all nodes (O8).
 */
export function hostsToSpare(
  { self, replicas, diskSpace, lostDirectory }: Witness,
  groups: readonly GroupRecord[],
  reaches: Reaches,
): number {
  const stopped = new Set(replicas.broken.map(({ replica }) => replica.group));
  let hosts = Number.POSITIVE_INFINITY;
  for (const group of groups) {
    const replica = replicas.get(group.id);
    const unable = (replica ? unableVoters(replica) : []).map((id) =>
      replicas.nodeOf(group.id, id),
    );
    if (lostDirectory !== undefined || stopped.has(group.id)) unable.push(self);
    const works = (node: NodeName) =>
      reaches(node) && !diskSpace.isFullOn(node) && !unable.includes(node);
    const planned = spareVoters(group.replicas, ({ node }) => works(node));
    hosts = Math.min(hosts, planned, spareInConfig(replicas, group, works) ?? planned);
  }
  return Math.max(0, hosts);
}

/** The voters that the replica knows to be in quarantine or far behind. A learner is behind for as long as it gets its copy. */
function unableVoters(replica: Replica): readonly ReplicaId[] {
  const { quarantine, config } = replica.raft;
  const behind = replica.isLeader ? replica.behind.filter(({ ms }) => ms >= PROBATION_MS) : [];
  return [
    ...(quarantine > 0 ? [replica.id] : []),
    ...replica.quarantined,
    ...behind.map(({ id }) => id),
  ].filter((id) => findVoter(config, id));
}

/** Undefined if the node has no replica that knows the voters. */
function spareInConfig(replicas: Replicas, group: GroupRecord, works: Reaches): number | undefined {
  const config = replicas.get(group.id)?.raft.config;
  if (!config || config.incoming.length === 0) return undefined;
  const spares = [config.incoming, config.outgoing]
    .filter(({ length }) => length > 0)
    .map((voters) =>
      spareVoters(voters, ({ id }) => {
        const node = replicas.nodeOf(group.id, id);
        return node !== undefined && works(node);
      }),
    );
  return Math.min(...spares);
}

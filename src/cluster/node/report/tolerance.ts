import { hostsIn, type NodeName } from '../../../state/controller/index.ts';
import {
  awaitedText,
  faultTolerance,
  membersOf,
  OVERDUE_MS,
  type Quorum,
} from '../quorum/quorum.ts';
import type { ClusterStatus } from './cluster-status.ts';
import { missingVoters } from './voters.ts';

// Which further failures a cluster survives, by the rule of quorum.ts and the evidence of a status.

type Status = Pick<ClusterStatus, 'nodes' | 'groups'>;
type Group = ClusterStatus['groups'][number];

/** Whether the node would acknowledge an entry now. One whose directory is lost or whose disk hangs still answers heartbeats. */
export function canAcknowledge({ state, lostDirectory, vitals }: Status['nodes'][number]): boolean {
  const isStalled = (vitals?.logWrites.pendingMs ?? 0) >= OVERDUE_MS;
  return state !== 'down' && lostDirectory === undefined && !isStalled;
}

/** Returns a function that puts together what the nodes have reported about a group. */
export function quorumsIn({ nodes }: Pick<Status, 'nodes'>): (group: Group) => Quorum {
  const able = new Set(
    nodes.flatMap((one) => (canAcknowledge(one) && !one.diskFull ? one.name : [])),
  );
  const links = new Map(
    nodes.map(({ name, unreached }, at) => [name, { at, cut: new Set(unreached) }]),
  );
  const positionOf = (node: NodeName) => links.get(node)?.at ?? 0;
  const hostOf = hostsIn(nodes.map(({ name, host }) => ({ name, host: host ?? name })));
  return (group) => {
    const { voters, voterSets, nextVoters, leader, changing, lag, behindSeconds = {} } = group;
    const missing = missingVoters(group);
    const works = (node: NodeName) =>
      able.has(node) && !missing.includes(node) && 1000 * (behindSeconds[node] ?? 0) < OVERDUE_MS;
    const present = (voterSets ?? [voters.map((node) => ({ node, counts: true }))]).map((set) =>
      set.map(({ node, counts }) => ({ node, counts: counts && works(node) })),
    );
    // A learner is behind for as long as it gets its copy, and becomes a voter only afterwards.
    const planned = nextVoters?.map((node) => ({
      node,
      counts: voters.includes(node) ? works(node) : able.has(node),
    }));
    // `voters` lacks those that the leader's map does not name.
    const isSettled = !changing && voters.length === Object.keys(lag).length;
    const isCertain = leader !== '' && (voterSets !== undefined || isSettled);
    const sets = planned ? [...present, planned] : present;
    const members = membersOf({ sets, isCertain });
    const cuts: (readonly [NodeName, NodeName])[] = [];
    for (const from of members) {
      const cut = links.get(from)?.cut;
      for (const to of cut?.size ? members : []) if (cut?.has(to)) cuts.push([from, to]);
    }
    // Groups with the same trouble name the same pair first.
    cuts.sort((a, b) => positionOf(a[0]) - positionOf(b[0]) || positionOf(a[1]) - positionOf(b[1]));
    return { sets, isCertain, cuts, hostOf };
  };
}

/** The groups that may be serving, and are not known to go on without these nodes. */
export function quorumsNeeding(status: Status, own: readonly NodeName[]): readonly Quorum[] {
  const quorumOf = quorumsIn(status);
  return status.groups.flatMap((group) => {
    const quorum = quorumOf(group);
    const mayServe = group.leader !== '' || faultTolerance(quorum) >= 0;
    const isMember = membersOf(quorum).some((node) => own.includes(node));
    return mayServe && isMember && faultTolerance(quorum, own) < 0 ? quorum : [];
  });
}

/**
 * Why the drain of these nodes cannot end at present: no other host can take over some of their replicas, and the voters that would
 * remain have no majority. The groups keep those replicas meanwhile (R7).
 */
export function drainObstacle(status: Status, own: readonly NodeName[]): string | undefined {
  const quorumOf = quorumsIn(status);
  const staying = status.nodes.filter(({ name, drain }) => !own.includes(name) && !drain);
  const takers = new Set(
    staying.flatMap((one) => (canAcknowledge(one) ? (one.host ?? one.name) : [])),
  );
  const stuck = status.groups.flatMap((group) => {
    if (!own.some((node) => Object.hasOwn(group.lag, node))) return [];
    const { sets, hostOf = (node) => node } = quorumOf(group);
    const rest = (sets.at(-1) ?? []).filter(({ node }) => !own.includes(node));
    const hasTaker = takers.size > rest.filter(({ node }) => takers.has(hostOf(node))).length;
    const after = { sets: [rest], isCertain: true };
    return rest.length > 0 && !hasTaker && faultTolerance(after) < 0 ? after : [];
  });
  if (stuck.length === 0) return undefined;
  return `no other host can take over, and groups need ${own.join(', ')} until ${awaitedText(stuck, own)}`;
}

export interface Tolerance {
  /** Any this many further hosts may stop. It is negative if a group cannot rely on a majority. */
  readonly hosts: number;
  /** The zones whose loss would stop a group. */
  readonly vitalZones: readonly string[];
}

/** The weakest group decides. */
export function toleranceOf(status: Status): Tolerance {
  const zones = new Map(status.nodes.map(({ name, zone }) => [name, zone]));
  const vital = new Set<string>();
  let hosts = Number.POSITIVE_INFINITY;
  for (const quorum of status.groups.map(quorumsIn(status))) {
    const spare = faultTolerance(quorum);
    hosts = Math.min(hosts, spare);
    const members = membersOf(quorum);
    const own = members.map((node) => zones.get(node));
    for (const [at, zone] of own.entries()) {
      if (zone === undefined || own.indexOf(zone) < at || vital.has(zone)) continue;
      const inZone = members.filter((_, i) => own[i] === zone);
      if (inZone.length > spare && faultTolerance(quorum, inZone) < 0) vital.add(zone);
    }
  }
  return { hosts: Number.isFinite(hosts) ? hosts : -1, vitalZones: [...vital].sort() };
}

import { PROBATION_MS } from '../../../base/timing/index.ts';
import type { ClusterStatus } from './status.ts';
import { missingVoters } from './voters.ts';

// Which further failures a cluster survives (O8). Whatever decides or says whether a node may stop asks `spareVoters`.

type Status = Pick<ClusterStatus, 'nodes' | 'groups'>;
type Group = ClusterStatus['groups'][number];

/** How many more of these voters may stop before they lose their majority. It is negative if they have lost it. */
export function spareVoters<Voter>(
  voters: readonly Voter[],
  works: (voter: Voter) => boolean,
): number {
  return voters.filter(works).length - (voters.length >> 1) - 1;
}

/** Returns a function that lists the nodes on which a group cannot rely: they are down, far behind, without room, or cut off from its leader. */
export function unreliableIn({ nodes }: Status): (group: Group) => readonly string[] {
  const unable = new Set(
    nodes.flatMap((one) => (one.diskFull || one.state === 'down' ? one.name : [])),
  );
  const unreached = new Map(nodes.map(({ name, unreached: others }) => [name, new Set(others)]));
  return (group) => {
    // The level 1 build does not report who is behind.
    const { voters, nextVoters = [], leader, behindSeconds = {} } = group;
    const missing = missingVoters(group);
    const isBehind = (node: string) => 1000 * (behindSeconds[node] ?? 0) >= PROBATION_MS;
    return [...new Set([...voters, ...nextVoters])].filter(
      (node) =>
        missing.includes(node) ||
        unable.has(node) ||
        unreached.get(leader)?.has(node) ||
        (voters.includes(node) && isBehind(node)),
    );
  };
}

/** The {@link spareVoters} of a group without these nodes. While its members change, the next voters must have a majority, too. */
export function spareWithout(
  { voters, nextVoters = voters }: Group,
  gone: readonly string[],
): number {
  const works = (node: string) => !gone.includes(node);
  return Math.min(spareVoters(voters, works), spareVoters(nextVoters, works));
}

export interface Tolerance {
  /** Any this many further hosts may stop. It is negative if a group cannot rely on a majority. */
  readonly hosts: number;
  /** The zones whose loss would stop a group. */
  readonly vitalZones: readonly string[];
}

/** No group has two replicas on a host, so that the weakest group decides. */
export function toleranceOf(status: Status): Tolerance {
  const unreliable = unreliableIn(status);
  const zones = new Map(status.nodes.map(({ name, zone }) => [name, zone]));
  const vital = new Set<string>();
  let hosts = Number.POSITIVE_INFINITY;
  for (const group of status.groups) {
    const gone = unreliable(group);
    const spare = spareWithout(group, gone);
    hosts = Math.min(hosts, spare);
    const members = group.voters.concat(group.nextVoters ?? []);
    const own = members.map((node) => zones.get(node));
    for (const [at, zone] of own.entries()) {
      if (zone === undefined || own.indexOf(zone) < at || vital.has(zone)) continue;
      const inZone = members.filter((_, i) => own[i] === zone);
      if (inZone.length > spare && spareWithout(group, [...gone, ...inZone]) < 0) vital.add(zone);
    }
  }
  return { hosts: Number.isFinite(hosts) ? hosts : -1, vitalZones: [...vital].sort() };
}

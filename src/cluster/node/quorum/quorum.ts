import { LEADERLESS_MS } from '../../../base/timing/index.ts';
import type { HostName, NodeName } from '../../../state/controller/index.ts';

// The one rule for whether a host may stop (O8): the voters that Raft has now must be able to commit without it. Callers differ only in
// their evidence, and what they do not know counts against them.

/** A voter does not count if it has lacked an entry for this long, or its disk has been busy with one write, in milliseconds. */
export const OVERDUE_MS = LEADERLESS_MS;

/** A voter in Raft's configuration, whether or not the map still has its replica. */
export interface Voter {
  /** The node that has its replica, or had it. Empty if that is not known. */
  readonly node: NodeName;
  /** Whether it would acknowledge a new entry in time. */
  readonly counts: boolean;
}

/** What is known about the ability of one group to commit. */
export interface Quorum {
  /** Each set needs a majority: the voters that Raft has, the former ones during a joint change, and those that the map plans. */
  readonly sets: readonly (readonly Voter[])[];
  /** False if no leader has named the voters. The sets are then a guess, by which no member may stop. */
  readonly isCertain: boolean;
  /** The pairs of members of which the first has no connection to the second. */
  readonly cuts?: readonly (readonly [NodeName, NodeName])[];
  readonly hostOf?: (node: NodeName) => HostName;
}

/**
 * How many further hosts may stop, besides the nodes that are `gone`, so that the group can still elect a leader and commit. It is negative
 * if the group cannot do without these nodes, or is not known to.
 */
export function faultTolerance(quorum: Quorum, gone: readonly NodeName[] = []): number {
  const spare = toleranceDespiteCuts(quorum, gone);
  if (quorum.isCertain) return spare;
  return Math.min(spare, membersOf(quorum).some((node) => gone.includes(node)) ? -1 : 0);
}

/** How many more of these voters may stop before they lose their majority. It is negative if they have lost it. */
export function toleratedVoterFailures<One>(
  voters: readonly One[],
  works: (voter: One) => boolean,
): number {
  return voters.filter(works).length - (voters.length >> 1) - 1;
}

/** No set has two voters on a host. */
function toleranceByCount({ sets }: Quorum, gone: readonly NodeName[]): number {
  const works = ({ node, counts }: Voter) => counts && !gone.includes(node);
  return Math.min(...sets.map((voters) => toleratedVoterFailures(voters, works)));
}

/** Only groups with a cut between two working voters are searched, and a group has a few members. */
function toleranceDespiteCuts(quorum: Quorum, gone: readonly NodeName[]): number {
  const { cuts = [], hostOf = (node) => node } = quorum;
  const spare = toleranceByCount(quorum, gone);
  if (spare < 0 || cuts.length === 0) return spare;
  const working = membersOf(quorum, true).filter((node) => !gone.includes(node));
  if (!cuts.some((pair) => pair.every((node) => working.includes(node)))) return spare;
  if (!hasConnectedMajority(quorum, gone)) return -1;
  const without = (one: NodeName) => working.filter((node) => hostOf(node) === hostOf(one));
  return (
    1 + Math.min(...working.map((one) => toleranceDespiteCuts(quorum, [...gone, ...without(one)])))
  );
}

/** Only the voter with the longest log can win the votes of a majority. That may be any of them, so all must reach each other. */
function hasConnectedMajority(quorum: Quorum, gone: readonly NodeName[]): boolean {
  if (toleranceByCount(quorum, gone) < 0) return false;
  const cut = quorum.cuts?.find((pair) => !pair.some((node) => gone.includes(node)));
  return !cut || cut.some((node) => hasConnectedMajority(quorum, [...gone, node]));
}

/** The nodes of all voters, or only of those that do or do not count. */
export function membersOf({ sets }: Quorum, counting?: boolean): readonly NodeName[] {
  const nodes: NodeName[] = [];
  for (const voters of sets) {
    for (const { node, counts } of voters)
      if (counts === (counting ?? counts) && !nodes.includes(node)) nodes.push(node);
  }
  return nodes;
}

/** What a group waits for before it can spare further nodes than these, as the end of a sentence. */
export function awaitedText(quorums: readonly Quorum[], own: readonly NodeName[]): string {
  const absent = new Set(quorums.flatMap((one) => membersOf(one, false)));
  const others = [...absent].filter((node) => !own.includes(node));
  if (others.length > 0) return `${others.sort().join(', ')} has caught up`;
  const cut = quorums
    .flatMap(({ cuts = [] }) => cuts)
    .find((pair) => !pair.some((node) => own.includes(node)));
  return cut ? `${cut[0]} reaches ${cut[1]}` : 'a leader has confirmed their voters';
}

import { derived, grouped } from '../../../base/collections/index.ts';
import type { FeatureLevel } from '../../../base/levels/index.ts';
import { type Clock, wait } from '../../../base/ports/index.ts';
import {
  type Config,
  type Index,
  type ReplicaId,
  voteResult,
  voters,
} from '../../../raft/index.ts';
import {
  CONTROLLER_GROUP,
  type ControllerCommand,
  encodeControllerCommand,
  type GroupId,
  type NodeName,
  replicaNodesOf,
} from '../../../state/controller/index.ts';
import type { Replica } from '../../group/index.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { Roster } from '../records/roster.ts';
import { BOOLEAN, json, trailing } from '../rpc/codecs.ts';
import type { PeerService } from '../rpc/rpc.ts';

// An operator can recover groups that have lost their majorities permanently. The surviving nodes report their replicas, and each
// such group continues from the replica that has the most up-to-date log (Raft paper §5.4.1). That replica has every committed entry
// that a usable replica has. The other replicas never return to the group, since an unusable one may have more.

/** How long a node waits until a replica leads alone, and how often it polls. */
const TIMEOUT_MS = 5_000;
const POLL_MS = 50;

/** The report of a node about itself. */
export interface Survey {
  readonly roster: Roster;
  /** Set if the roster lacks its lists, which have megabytes in a large cluster. */
  readonly isBrief?: true;
  readonly replicas: readonly SurvivingReplica[];
  /** The highest level that the node supports, and the one on its disk. */
  readonly levels: { readonly supported: FeatureLevel; readonly recorded: FeatureLevel };
  /** The number of the map that the node has in memory. */
  readonly cached?: number;
  /** Whether its replica of the controller waits for the end of a recovery. */
  readonly isRecovering?: boolean;
  /** The replicas that have stopped (V7), which `replicas` leaves out. */
  readonly stopped?: readonly SurvivingReplica[];
}

/** A replica on a surviving node. */
export interface SurvivingReplica {
  readonly group: GroupId;
  readonly id: ReplicaId;
  /** The term and the index of the last entry in its log. */
  readonly term: number;
  readonly index: Index;
  /** The newest configuration in its log, committed or not. */
  readonly config: Config;
  /** Whether it still has everything that it has promised, so that it may vote. */
  readonly mayVote: boolean;
  /** Whether it also has everything that it needs to continue as the sole voter. */
  readonly isWhole: boolean;
}

/** A group that has lost its majority, and the node whose replica it continues from. */
interface Rescue {
  readonly group: GroupId;
  readonly node: NodeName;
}

export type Surveys = ReadonlyMap<NodeName, Survey>;

export interface Plan {
  readonly rescues: readonly Rescue[];
  /** The data groups that are given up, since no usable replica of them is left. */
  readonly gone: readonly GroupId[];
}

/** Of several surveys with the newest roster, this is one that has its lists. */
export function newestSurvey(surveys: Surveys): readonly [NodeName, Survey] {
  const isNewer = ({ roster: { number }, isBrief }: Survey, other: Survey) =>
    number > other.roster.number || (number === other.roster.number && other.isBrief && !isBrief);
  return [...surveys].reduce((a, b) => (isNewer(b[1], a[1]) ? b : a));
}

export function newestRoster(surveys: Surveys): Roster {
  return newestSurvey(surveys)[1].roster;
}

/**
 * Decides which groups have to be rescued, and with which replica, or returns the reason in one line why it cannot be done. A group that
 * still has a majority is left alone: it can change its members as usual, and a second majority beside it would be a second group.
 */
export function planRescue(
  surveys: Surveys,
  lost: readonly NodeName[],
  loseGroups = false,
): Plan | string {
  const rescues: Rescue[] = [];
  const gone: GroupId[] = [];
  const lostNodes = new Set(lost);
  for (const group of newestRoster(surveys).groups) {
    const { id } = group;
    const left = survivingReplicas(id, surveys);
    // The members of a group may follow a plan that only the lost nodes had in their maps.
    const isAhead = left.some(({ config }) => config.plan > group.plan);
    if (!isAhead && !replicaNodesOf(group).some((name) => lostNodes.has(name))) continue;
    const sole = alone(left);
    if (!sole && hasMajority(left)) continue;
    const one = sole ?? left.find(({ isWhole }) => isWhole);
    if (one) rescues.push({ group: id, node: one.node });
    else if (loseGroups && id !== CONTROLLER_GROUP) gone.push(id);
    else {
      const reason =
        left.length === 0
          ? `of ${groupLabel(id)} nothing is left elsewhere: that data is gone`
          : `what is left of ${groupLabel(id)} is damaged, or was never complete`;
      return id === CONTROLLER_GROUP ? reason : `${reason}. --lose-groups goes on without it`;
    }
  }
  return { rescues, gone };
}

interface LocatedReplica extends SurvivingReplica {
  readonly node: NodeName;
}

/** The running and the stopped replicas of each group, in the order of the surveys. */
const replicasIn = derived((surveys: Surveys) =>
  grouped(
    [...surveys].flatMap(([node, { replicas, stopped = [] }]) =>
      [...replicas, ...stopped].map(
        (one, at) => [one.group, { ...one, node, isStopped: at >= replicas.length }] as const,
      ),
    ),
  ),
);

/** The replicas of a group that are left, the one with the most up-to-date log first. */
export function survivingReplicas(group: GroupId, surveys: Surveys): readonly LocatedReplica[] {
  const all = replicasIn(surveys).get(group) ?? [];
  return all.filter(({ isStopped }) => !isStopped).sort(newestFirst);
}

function newestFirst(a: SurvivingReplica, b: SurvivingReplica): number {
  return b.term - a.term || b.index - a.index;
}

/** Findings for the operator about replicas that may have more than the one with which their group continues, and will be deleted. */
export function unusedLogs(surveys: Surveys, { rescues }: Plan): string[] {
  return rescues.flatMap(({ group, node: keeper }) => {
    const kept = survivingReplicas(group, surveys).find(({ node }) => node === keeper);
    return (replicasIn(surveys).get(group) ?? []).flatMap((other, at, all) => {
      const { node, isStopped } = other;
      if (!kept || node === keeper || node === all[at - 1]?.node) return [];
      const isAhead = newestFirst(other, kept) < 0;
      // A replica in quarantine has lost the end of its log, which may have been ahead.
      if (!isAhead && (other.mayVote || isStopped)) return [];
      const reason = isStopped ? 'has stopped' : whyUnused(other);
      return `the last writes to ${groupLabel(group)} on ${node} ${isAhead ? 'are' : 'may be'} lost, since that replica ${reason}`;
    });
  });
}

function whyUnused({ mayVote, isWhole }: SurvivingReplica): string {
  if (!mayVote) return 'is in quarantine';
  return isWhole ? 'was left out by an earlier attempt' : 'is incomplete';
}

function hasMajority(left: readonly LocatedReplica[]): boolean {
  const newest = left.find(({ mayVote }) => mayVote);
  const votes = (id: ReplicaId) => left.some((one) => one.id === id && one.mayVote);
  return newest !== undefined && voteResult(newest.config, votes) === 'won';
}

/**
 * The replica that is the group's only voter already, if there is one. An earlier attempt may have stopped before notifying the
 * controller. That replica may have acknowledged writes since then, so it stays even if another one has a newer log.
 */
function alone(left: readonly LocatedReplica[]): LocatedReplica | undefined {
  return left.find(({ id, config, mayVote }) => {
    const [first, second] = voters(config);
    return mayVote && first?.id === id && !second;
  });
}

export function surveyHere(
  replicas: Replicas,
  own: Pick<Survey, 'levels' | 'cached'>,
  isBrief = false,
): Survey {
  const running = [...replicas.all()].map(survivorOf);
  const stopped = replicas.broken.map(({ replica }) => survivorOf(replica));
  const isRecovering = replicas.controller?.machine.isRebuilding ?? false;
  const { roster } = replicas;
  const known = isBrief
    ? { roster: { ...roster, nodes: [], removed: [], groups: [] }, isBrief }
    : { roster };
  return { ...known, replicas: running, stopped, ...own, isRecovering };
}

function survivorOf({ raft, group, id, mayBeSoleVoter }: Replica): SurvivingReplica {
  const index = raft.lastIndex;
  const term = raft.termAt(index) ?? 0;
  const mayVote = raft.quarantine === 0;
  return { group, id, term, index, config: raft.config, mayVote, isWhole: mayBeSoleVoter };
}

/**
 * Makes the replica on this node the only voter of its group. Resolves with true if it leads alone, also if it already did. `first` is
 * the command with which a recovery begins. It is proposed in the same turn, so that the controller never works with its outdated map.
 */
export async function rescueHere(
  replicas: Replicas,
  group: GroupId,
  clock: Clock,
  first?: ControllerCommand,
): Promise<boolean> {
  const replica = replicas.get(group);
  if (!replica) return false;
  const isAlone = () => replica.isCurrent && !replica.hasPeers;
  if (isAlone()) return true;
  // The present plan would add the other replicas again. The map that ends the recovery has a newer one.
  const { plan = 0 } = replicas.roster.groups.find(({ id }) => id === group) ?? {};
  if (!replica.becomeSoleVoter(plan + 1)) return false;
  if (first) {
    replicas.controller?.machine.awaitRebuild();
    replica.propose(encodeControllerCommand(first), () => {}, true);
  }
  for (let waitedMs = 0; waitedMs < TIMEOUT_MS && !replica.isClosed; waitedMs += POLL_MS) {
    if (isAlone()) return true;
    await wait(clock, POLL_MS);
  }
  return false;
}

export function groupLabel(id: GroupId): string {
  return id === CONTROLLER_GROUP ? 'the controller' : `group ${id}`;
}

/** Asks a node which replicas it has, before lost nodes are given up. True asks for a brief survey. */
export const SURVEY: PeerService<boolean | undefined, Survey> = {
  number: 9,
  route: 'relayed',
  timeoutMs: 5_000,
  request: trailing(BOOLEAN),
  response: json(),
};

const FIRST_COMMAND = trailing(json<ControllerCommand>());

/** Asks a node to run {@link rescueHere}. */
export const RESCUE: PeerService<
  { readonly group: GroupId; readonly first: ControllerCommand | undefined },
  boolean
> = {
  number: 8,
  route: 'relayed',
  timeoutMs: 10_000,
  request: {
    write: (writer, { group, first }) => FIRST_COMMAND.write(writer.varint(group), first),
    read: (reader) => ({ group: reader.varint(), first: FIRST_COMMAND.read(reader) }),
  },
  response: BOOLEAN,
};

import { wait } from '../../../base/ports/index.ts';
import {
  CONTROLLER_GROUP,
  type ControllerCommand,
  type ControllerOutcome,
  type ControllerReply,
  commandsFor,
  type GroupId,
  LOST_MAPS,
  maximum,
  type NodeName,
  nodesNamed,
  type RebuiltState,
  rebuildState,
} from '../../../state/controller/index.ts';
import type { Roster } from '../records/roster.ts';
import {
  groupLabel,
  newestRoster,
  newestSurvey,
  type Plan,
  planRescue,
  type Survey,
  type Surveys,
  unusedLogs,
} from './rescue.ts';
import {
  collectSurvivingState,
  type InventoryHost,
  type RescueInput,
  sourceNodesOf,
} from './surviving-state.ts';

// Runs `nodes forget` on the node that received the command (C10). `rescue.ts` recovers individual groups, `surviving-state.ts` collects the
// surviving state, and controller/rebuild/ builds the new map from it.

/** How long a command looks for the leader of the controller, and the pause between two nodes. */
const CONTROLLER_MS = 10_000;
const POLL_MS = 50;
/** This long after a node's start, every running peer has dropped its old link to it and has reconnected (wire/peers.ts). */
const CONNECTED_MS = 8_000;
const PART_LENGTH_MAX = 128 * 1024;
/** A character of a part takes at most this many bytes in its command. */
const CHARACTER_BYTES = 6;
/** Groups are rescued in at most this many rounds, so that thousands take no longer than a few dozen. */
const RESCUE_ROUNDS = 32;
/** The warning names this many of the groups. */
const STEPS_NAMED = 32;
/** It names this many of a table's holes, and of its ranges that go back to older copies. */
const RANGES_NAMED = 8;

export interface RescueHost extends InventoryHost {
  readonly roster: Roster;
  /** The nodes that are connected to this one. Some of them may have joined after its roster. */
  connected(): readonly NodeName[];
  /** When this node began to listen, by the monotonic clock. */
  readonly startedAt: number;
  /** A random token of this attempt. */
  readonly attempt: string;
  readonly commandBytesMax: number;
  /** Whether any node that this one reaches can reach the node. A node that is cut off from this one alone is not lost. */
  isHeard(node: NodeName): Promise<boolean>;
  /** Undefined if the node does not answer. */
  survey(node: NodeName, isBrief: boolean): Promise<Survey | undefined>;
  /**
   * Asks a node to make its replica of the group the only voter. `first` is a command that the controller's replica then applies before
   * any other. Resolves with false if it did not.
   */
  rescue(node: NodeName, group: GroupId, first?: ControllerCommand): Promise<boolean>;
  /** Sends a command to the controller's replica on a node, once. */
  command(node: NodeName, command: ControllerCommand): Promise<ControllerReply>;
}

/** The data loss that the operator accepts. */
export interface AcceptedLoss {
  /** Everything that only the lost nodes had, whether it was acknowledged or not. */
  readonly loseData: boolean;
  /** Also whole groups, of which no usable replica is left. */
  readonly loseGroups?: boolean | undefined;
}

/**
 * Continues the cluster without nodes that are lost permanently. `names` has theirs or those of their hosts, and all other nodes must be up.
 * Without `loseData` nothing is done, and the refusal says what would be lost. Repeating the command does no harm. Undefined: the
 * controller did not answer, and may have removed the nodes or not.
 */
export async function forgetNodes(
  host: RescueHost,
  names: readonly string[],
  { loseData, loseGroups = false }: AcceptedLoss,
): Promise<ControllerOutcome | undefined> {
  // A node that joined after this node's roster would be left out, with its map and its replicas.
  const earlyMs = host.startedAt + CONNECTED_MS - host.clock.monotonic();
  if (earlyMs > 0) await wait(host.clock, earlyMs);
  const lost = nodesMeant(host.roster, names);
  const situation = await situationOf(host, lost, loseGroups);
  if (typeof situation === 'string') return refused(situation);
  const remains = await collectSurvivingState(host, situation);
  if (typeof remains === 'string') return refused(remains);
  const expected = rebuildState(remains);
  const reason = needless(situation, expected);
  if (reason !== undefined) return refused(reason);
  return loseData ? recover(host, situation) : refused(warningOf(situation, expected.findings));
}

/** A name that the roster does not know stays as it is, since its node may have joined later. */
function nodesMeant({ nodes, removed }: Roster, names: readonly string[]): readonly NodeName[] {
  const meant = names.flatMap((name) => {
    const named = nodesNamed([...nodes, ...removed], name);
    return named.length > 0 ? named.map((node) => node.name) : name;
  });
  return [...new Set(meant)];
}

async function situationOf(
  host: RescueHost,
  lost: readonly NodeName[],
  loseGroups: boolean,
): Promise<RescueInput | string> {
  const heard = await Promise.all(lost.map((node) => host.isHeard(node)));
  const up = lost.find((_, i) => heard[i]);
  if (up !== undefined) return `node ${up} is up: stop it for good first`;
  const { surveys, roster } = await surveysOf(host, lost);
  const names = roster.nodes.map(({ name }) => name);
  const known = [...names, ...roster.removed.map(({ name }) => name)];
  // The end of the controller's log may add a node that no roster has yet. A misspelt name shows below, as a node that does not answer.
  if (!lost.some((name) => known.includes(name))) return `there is no node ${lost.join(', ')}`;
  const silent = names.find((name) => !lost.includes(name) && !surveys.has(name));
  if (silent !== undefined) {
    return `node ${silent} does not answer: start it first, or forget it as well`;
  }
  if (surveys.size === 0) return 'there would be no node left';
  const plan = planRescue(surveys, lost, loseGroups);
  return typeof plan === 'string' ? plan : { lost, surveys, plan };
}

/** Asks all nodes that any of them knows, except the lost ones. Returns the responses of those that the newest roster has. */
async function surveysOf(
  host: RescueHost,
  lost: readonly NodeName[],
): Promise<{ readonly surveys: Surveys; readonly roster: Roster }> {
  const answers = new Map<NodeName, Survey>();
  const asked = new Set(lost);
  for (let { roster } = host; ; roster = answers.size > 0 ? newestRoster(answers) : roster) {
    const members = roster.nodes.map(({ name }) => name);
    const names = [...new Set([...members, ...host.connected()])].filter(
      (name) => !asked.has(name),
    );
    if (names.length === 0) {
      const surveys = new Map([...answers].filter(([name]) => members.includes(name)));
      await completeNewest(host, surveys);
      return { surveys, roster };
    }
    const found = await Promise.all(names.map((name) => host.survey(name, true)));
    for (const [i, name] of names.entries()) {
      const survey = found[i];
      asked.add(name);
      if (survey) answers.set(name, survey);
    }
    await completeNewest(host, answers);
  }
}

/** Only the newest roster is needed with its lists. A node that does not send them counts as one that has not answered. */
async function completeNewest(host: RescueHost, answers: Map<NodeName, Survey>): Promise<void> {
  while (answers.size > 0) {
    const [name, { isBrief }] = newestSurvey(answers);
    if (!isBrief) return;
    const survey = await host.survey(name, false);
    if (survey) answers.set(name, survey);
    else answers.delete(name);
  }
}

/** The reason why there is nothing to do. The command may be repeated for nodes that are removed, to repair a map that does not fit. */
function needless(
  { lost, surveys, plan }: RescueInput,
  expected: RebuiltState,
): string | undefined {
  const isUnfinished = [...surveys.values()].some(({ isRecovering }) => isRecovering);
  if (isUnfinished || plan.rescues.length + plan.gone.length > 0) return undefined;
  if (newestRoster(surveys).nodes.some(({ name }) => lost.includes(name))) {
    return 'every group has its majority without them: drain and remove them, or wait until they are replaced';
  }
  return expected.differs ? undefined : `there is no node ${lost.join(', ')}`;
}

function warningOf({ lost, surveys, plan }: RescueInput, findings: readonly string[]): string {
  const steps = [
    ...plan.rescues.map(({ group, node }) => `${groupLabel(group)} with what ${node} has`),
    ...plan.gone.map((group) => `nothing of ${groupLabel(group)}`),
  ];
  const unnamed = steps.splice(STEPS_NAMED).length;
  if (unnamed > 0)
    steps.push(
      `and so on: ${plan.rescues.length} groups with one replica in all, and ${plan.gone.length} with none`,
    );
  const warning =
    `nothing was done. It would go on with ${steps.join(', ') || 'what the groups hold'}, and whatever only ${lost.join(', ')} had ` +
    'is lost for good, acknowledged or not. They must never come back';
  return [warning, ...unusedLogs(surveys, plan), ...withFewRanges(findings)].join('; ');
}

/** A wide table may have thousands of holes, among which the operator would overlook the other findings. */
export function withFewRanges(findings: readonly string[]): string[] {
  const alike = Map.groupBy(findings, (one) => one.split(' the hashes ')[0]);
  return [...alike.values()].flatMap((all) => {
    const more = all.splice(RANGES_NAMED).length;
    return more > 0 ? [...all, `and so on: ${RANGES_NAMED + more} such ranges in all`] : all;
  });
}

/** Returns the reason in one line if a group was not rescued. The controller's own group comes first. */
async function rescueAll(
  host: RescueHost,
  rescues: Plan['rescues'],
  first?: ControllerCommand,
): Promise<string | undefined> {
  const left = rescues.toSorted((a, b) => a.group - b.group);
  const atOnce = Math.ceil(left.length / RESCUE_ROUNDS);
  while (left.length > 0) {
    const round = left.splice(0, left[0]?.group === CONTROLLER_GROUP ? 1 : atOnce);
    const isDone = await Promise.all(
      round.map(({ group, node }) =>
        host.rescue(node, group, group === CONTROLLER_GROUP ? first : undefined),
      ),
    );
    const failed = round[isDone.indexOf(false)];
    if (failed)
      return `node ${failed.node} did not go on with ${groupLabel(failed.group)} by itself: repeat the command`;
  }
  return undefined;
}

/** Stops the controller, rescues the groups, and gives the controller a map that reflects what they hold. */
async function recover(
  host: RescueHost,
  situation: RescueInput,
): Promise<ControllerOutcome | undefined> {
  const { surveys, plan } = situation;
  const { attempt } = host;
  const newest = maximum([...surveys.values()].map(({ roster }) => roster.number));
  const begin = { kind: 'begin-recovery', attempt, before: newest + LOST_MAPS } as const;
  const own = plan.rescues.filter(({ group }) => group === CONTROLLER_GROUP);
  const ownFailure = await rescueAll(host, own, begin);
  if (ownFailure !== undefined) return refused(ownFailure);
  const controllers = sourceNodesOf(CONTROLLER_GROUP, surveys, plan);
  const begun = await sendToController(host, controllers, begin);
  if (begun?.outcome.kind !== 'done') return begun?.outcome;
  // A controller that still worked could make a plan that adds the other replicas to a rescued group again.
  const data = plan.rescues.filter(({ group }) => group !== CONTROLLER_GROUP);
  const failure = await rescueAll(host, data);
  if (failure !== undefined) return refused(failure);
  const remains = await collectSurvivingState(host, situation, begun.leader);
  if (typeof remains === 'string') return refused(remains);
  const { state, findings: repairs } = rebuildState(remains);
  const findings = [...unusedLogs(surveys, plan), ...repairs];
  const partLength = Math.min(PART_LENGTH_MAX, Math.floor(host.commandBytesMax / CHARACTER_BYTES));
  const leaderFirst = [...new Set([begun.leader, ...controllers])];
  for (const command of commandsFor(state, attempt, partLength)) {
    const outcome = (await sendToController(host, leaderFirst, command))?.outcome;
    if (outcome?.kind !== 'done') return outcome;
  }
  return { kind: 'done', ...(findings.length > 0 && { findings }) };
}

/** Asks these nodes in turn until one leads the controller. The map of this node may name others. */
async function sendToController(
  host: RescueHost,
  nodes: readonly NodeName[],
  command: ControllerCommand,
): Promise<{ readonly leader: NodeName; readonly outcome: ControllerOutcome } | undefined> {
  const end = host.clock.monotonic() + CONTROLLER_MS;
  for (let turn = 0; host.clock.monotonic() < end; turn++) {
    const leader = nodes[turn % nodes.length] as NodeName;
    const reply = await host.command(leader, command);
    if (reply.kind === 'outcome') return { leader, outcome: reply.outcome };
    await wait(host.clock, POLL_MS);
  }
  return undefined;
}

function refused(reason: string): ControllerOutcome {
  return { kind: 'refused', reason };
}

import { FLOOR_LEVEL } from '../../base/levels/index.ts';
import type { ClusterStatus, Hole } from '../../cluster/node/index.ts';
import {
  faultTolerance,
  hasMajority,
  isLarge,
  membersOf,
  missingVoters,
  type Quorum,
  quorumsIn,
} from '../../cluster/node/portable.ts';
import { hostOf, nameAlone, REPLICAS } from '../../state/controller/index.ts';
import { rangeText } from '../../state/item/index.ts';
import { type Finding, ok, orOk, problem, unknown, warning } from './finding.ts';

type Group = ClusterStatus['groups'][number];

/** Nodes report at different moments, so that a replica under load always seems to lack some entries. */
const LAG_MAX = 5_000;
const WAIT = 'Stop no node until this has passed.';
const SPARE = 'The finding on redundancy says whether a further node may stop meanwhile.';
const REMEDIES = {
  slow: 'Check its network, and whether it gets enough processor time.',
  distant: 'Check its network. If it is at another site, give it its own --zone.',
  'cut-off': 'Check its network.',
  stalled: 'Check whether it gets enough processor time and memory.',
  busy: 'Spread the clients over all nodes, or add nodes.',
  disk: 'Check its disk.',
};

export function checkNodes({ nodes }: ClusterStatus): readonly Finding[] {
  const hosts = Map.groupBy(nodes, (node) => hostOf(node));
  const isOneMachine = hosts.size > 1 && nodes.every((node) => node.mistakes?.some(isLoopback));
  const findings = nodes.flatMap((node) => {
    const { state, peer, lostDirectory } = node;
    if (lostDirectory !== undefined) return lossOf(node, lostDirectory);
    if (state === 'up') return [...mistakesOf(node, isOneMachine), ...unfitness(node)];
    // A host whose nodes are all in the same state is named once.
    const ofHost = hosts.get(hostOf(node)) ?? [];
    const isWhole = ofHost.length > 1 && ofHost.every((other) => other.state === state);
    if (isWhole && node !== ofHost[0]) return [];
    const name = isWhole ? hostOf(node) : nameAlone(nodes, node.name);
    const subject = isWhole ? `the host ${name}, with ${ofHost.length} nodes,` : name;
    return state === 'down'
      ? problem(
          `${subject} does not answer`,
          `Start it, or check the network to ${peer}. If it is lost, replace it (docs/repair.md).`,
        )
      : warning(
          `${subject} is being drained`,
          `When \`flotilla nodes list\` shows no replicas on it, run \`flotilla nodes remove ${name}\`.`,
        );
  });
  return orOk(findings, `${nodes.length} of ${nodes.length} are up`);
}

function isLoopback({ kind }: { readonly kind: string }): boolean {
  return kind === 'loopback-peer';
}

/** Nodes that listen on loopback addresses and still reach each other are on one machine, as their operator wants. */
function mistakesOf(
  { mistakes = [] }: ClusterStatus['nodes'][number],
  isOneMachine: boolean,
): Finding[] {
  return mistakes.flatMap((one) => {
    if (!isLoopback(one)) return problem(one.message, one.advice);
    return isOneMachine ? [] : warning(one.message, one.advice);
  });
}

function lossOf({ name, isRedundant }: ClusterStatus['nodes'][number], loss: string): Finding {
  const advice = isRedundant
    ? 'Other nodes hold its data. Stop it, do not start it with the same --initial-cluster, and replace it.'
    : 'Do not stop it yet: its open files may be the last copy.';
  return problem(
    `${name} has lost its data directory, and takes no writes: ${loss}`,
    `${advice} See "The directory of a running node is deleted" in docs/repair.md.`,
  );
}

/** Reports a persistent fault of a node. A transient one needs no action, and the check of the disks reports a full one. */
function unfitness({ name, unfit }: ClusterStatus['nodes'][number]): Finding[] {
  if (!unfit?.isLasting || unfit.kind === 'full') return [];
  const report = unfit.isSick ? problem : warning;
  return [
    report(
      `${name} is unfit to lead: ${unfit.reason}`,
      `${REMEDIES[unfit.kind]} It leads again after 30 s without trouble.`,
    ),
  ];
}

/** Groups with the same problem are named together, since one node takes part in many. */
export function checkGroups({
  groups,
  nodes,
  replicas = REPLICAS,
}: ClusterStatus): readonly Finding[] {
  const unit = unitOf(nodes);
  const quorumOf = quorumsIn({ nodes });
  const alike = new Map<string, { readonly finding: Finding; readonly ids: number[] }>();
  // Among hundreds of findings, those about groups that serve nothing must come first.
  const ordered = isLarge({ nodes, groups })
    ? [...groups.filter((group) => !hasMajority(group)), ...groups.filter(hasMajority)]
    : groups;
  for (const group of ordered) {
    const finding = worstFinding(group, quorumOf(group), unit, replicas);
    if (!finding) continue;
    const ids = alike.get(finding.message)?.ids ?? [];
    ids.push(group.id);
    alike.set(finding.message, { finding, ids });
  }
  const findings = Array.from(alike.values(), ({ finding, ids }) => ({
    ...finding,
    message: `${groupsText(ids)}: ${finding.message}`,
  }));
  const spared = replicas > REPLICAS ? `two ${unit}s` : `one ${unit}`;
  return orOk(findings, `all ${groups.length} have a leader and can lose any ${spared}`);
}

function groupsText(ids: readonly number[]): string {
  return `group${ids.length > 1 ? 's' : ''} ${ids.join(', ')}`;
}

/** The largest unit that a single failure takes down. */
function unitOf(nodes: ClusterStatus['nodes']): string {
  return nodes.some(({ host }) => host !== undefined) ? 'host' : 'node';
}

/** The worst problem of a group. */
function worstFinding(
  group: Group,
  quorum: Quorum,
  unit: string,
  wanted: number,
): Finding | undefined {
  const { voters, learners, lag, stopped, behindSeconds = {} } = group;
  const [broken] = Object.entries(stopped);
  if (broken) {
    return problem(
      `the replica on ${broken.join(' has stopped: ')}`,
      'See "A replica has stopped" in docs/repair.md.',
    );
  }
  const missing = missingVoters(group);
  if (!hasMajority(group)) {
    return problem(
      `no majority without ${missing.join(', ')}`,
      'Bring these nodes back, or wait if they are starting. If their data is lost for good, see `flotilla nodes forget`.',
    );
  }
  if (group.leader === '') {
    return problem(
      'no leader',
      'An election takes seconds. If it lasts, check the disks and the network between the nodes.',
    );
  }
  if (missing.length > 0) {
    const advice = faultTolerance(quorum) > 0 ? SPARE : WAIT;
    return problem(`no working replica on ${missing.join(', ')}`, advice);
  }
  const [cut] = quorum.cuts ?? [];
  if (cut) {
    return problem(
      `no connection between ${cut[0]} and ${cut[1]}`,
      `Check their network and certificates. ${WAIT}`,
    );
  }
  const isChanging =
    group.changing || learners.length > 0 || Object.keys(lag).length !== voters.length;
  if (isChanging) return problem('the members are changing', WAIT);
  const behind = voters.filter(
    (node) => Object.hasOwn(behindSeconds, node) || (lag[node] ?? 0) > LAG_MAX,
  );
  if (behind.length > 0) return problem(`behind on ${behind.toSorted().join(', ')}`, WAIT);
  const unable = membersOf(quorum, false).toSorted();
  if (unable.length > 0) return problem(`no new entries are taken on ${unable.join(', ')}`, WAIT);
  if (voters.length >= wanted) return undefined;
  return warning(
    `only ${voters.length} of ${wanted} replicas`,
    voters.length < REPLICAS
      ? `Start further ${unit}s with --join and empty directories. Until then, the loss of one ${unit} stops the group.`
      : `They get more as soon as enough ${unit}s are up. Until then, the loss of two ${unit}s stops the group.`,
  );
}

export function checkShards(status: ClusterStatus): readonly Finding[] {
  const { holes, recovering, groups, rolloversDelayed, uncheckedGroups = [] } = status;
  if (!holes) return [unknown('the status does not list the ranges that no group serves')];
  const lost = new Map(status.lostShards?.map(({ table, shards }) => [table, shards]));
  const findings = holes.map((hole) => findingOf(hole, lost.get(hole.table) ?? 1));
  if (recovering) {
    findings.unshift(
      problem(
        '`nodes forget` has not ended, and the map cannot change',
        'If it is not running, repeat it.',
      ),
    );
  }
  if (uncheckedGroups.length > 0) {
    findings.push(
      problem(
        `${groupsText(uncheckedGroups)}: the shards were not checked, since no leader has reported them`,
        'Try again, since a leader may just have changed. If this stays, check the nodes that lead them.',
      ),
    );
  }
  if (rolloversDelayed) {
    findings.push(
      warning(
        'shards of streams no longer end after four hours, since the map has too many closed ones',
        'Consumers that read only closed shards get records late, and may miss some. Remove the tag flotilla:end-stream-shards from the tables that do not need it.',
      ),
    );
  }
  if (groups.some(({ id, leader }) => id > 0 && leader === ''))
    findings.push(unknown('they cannot be checked completely while a group has no leader'));
  return orOk(findings, 'every range of every table is served');
}

/** `lost` is the number of lost shards in the table of the hole. */
function findingOf(hole: Hole, lost: number): Finding {
  const { table, shard, group, state } = hole;
  const range = `the hashes ${rangeText(hole)} (shard ${shard})`;
  const others =
    lost > 1 ? ` With \`--table ${table}\` instead, it reopens all ${lost} holes.` : '';
  switch (state) {
    case 'lost':
      return problem(
        `table ${table} has a hole: ${range} are lost`,
        `Run \`flotilla shards reopen ${shard}\` to serve them without the lost items.${others}`,
      );
    case 'recovering':
      return problem(`table ${table}: ${range} are being recovered`, 'This ends by itself.');
    case 'missing':
      return problem(
        `table ${table} has a hole: group ${group} does not have ${range}`,
        'Repeat `flotilla nodes forget --lose-data` with the nodes that were lost.',
      );
  }
}

export function checkLevels({ level, nodes }: ClusterStatus): readonly Finding[] {
  if (level < FLOOR_LEVEL)
    return [
      warning(
        `the cluster is at level ${level}, and this build runs only beside nodes at level ${FLOOR_LEVEL}`,
        'To upgrade it, stop all nodes and start them with this build: see docs/upgrading.md.',
      ),
    ];
  const highest = Math.max(...nodes.map((node) => node.level ?? level));
  if (highest <= level)
    return [ok(`the cluster is at level ${level}, and no node reports a higher one`)];
  const names = nodes.filter((node) => (node.level ?? level) < highest).map(({ name }) => name);
  const advice =
    names.length > 0
      ? `Run the new build without --max-level on ${names.join(', ')}.`
      : 'It rises by itself when all nodes are connected.';
  return [
    warning(`the cluster is at level ${level}, and some nodes know level ${highest}`, advice),
  ];
}

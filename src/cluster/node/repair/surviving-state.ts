import { derived, grouped } from '../../../base/collections/index.ts';
import { type Clock, wait } from '../../../base/ports/index.ts';
import {
  CONTROLLER_GROUP,
  type GroupId,
  highest,
  lastKnownTable,
  maximum,
  type NodeName,
  type SurvivingState,
} from '../../../state/controller/index.ts';
import type { Inventory, InventoryRequest, ReplicaHoldings } from './inventory.ts';
import { newestRoster, type Plan, type Surveys, survivingReplicas } from './rescue.ts';

/** How long a recovery waits for the leaders of the groups, and how often it polls. */
const LEADERS_MS = 6_000;
const POLL_MS = 200;

export interface InventoryHost {
  readonly clock: Clock;
  /** Undefined if the node does not answer. */
  inventory(node: NodeName, request: InventoryRequest): Promise<Inventory | undefined>;
}

export interface RescueInput {
  readonly lost: readonly NodeName[];
  readonly surveys: Surveys;
  readonly plan: Plan;
}

/**
 * Collects the state of the surviving nodes, or returns the reason in one line why it cannot. `leader` is the node that leads the
 * controller once the groups are rescued. Before that, the entries that replicas have not applied yet are not seen.
 */
export async function collectSurvivingState(
  host: InventoryHost,
  { lost, surveys, plan }: RescueInput,
  leader?: NodeName,
): Promise<SurvivingState | string> {
  const [cacher] = highest([...surveys], ([, { cached = 0 }]) => cached) ?? [''];
  const cached = (await host.inventory(cacher, { map: true }))?.map;
  if (!cached) return silent(cacher);
  const [keeper = ''] = leader ? [leader] : sourceNodesOf(CONTROLLER_GROUP, surveys, plan);
  const { number, digest } = cached;
  const own = (await host.inventory(keeper, { controller: { number, digest } }))?.controller;
  if (!own) return silent(keeper);
  const controller = own.state;
  // Nodes have seen committed maps only, while a rescue also commits entries that the lost majority may have replaced by others.
  const map = own.diverges || number > controller.map.number ? cached : controller.map;
  const roster = newestRoster(surveys);
  const records = (roster.number > map.number ? roster : map).groups;
  // The end of the controller's log may create a group on lost nodes. No node that is left has a replica of it, so it is not rescued.
  const unstarted = records
    .filter(({ id }) => id !== CONTROLLER_GROUP && survivingReplicas(id, surveys).length === 0)
    .filter(({ born }) => born.some(({ node }) => lost.includes(node)))
    .filter(({ id }) => !roster.groups.some((known) => known.id === id));
  const gone = [...plan.gone, ...unstarted.map(({ id }) => id)];
  const goneIds = new Set(gone);
  const groups = records
    .map(({ id }) => id)
    .filter((id) => id !== CONTROLLER_GROUP && !goneIds.has(id));
  const sources = new Map(groups.map((id) => [id, sourceNodesOf(id, surveys, plan)]));
  const timeoutMs = leader ? LEADERS_MS : 0;
  const holdings = await holdingsOf(host, sources, lastKnownTable({ controller, map }), timeoutMs);
  if (typeof holdings === 'string') return holdings;
  const all = [...surveys.values()];
  const replicas = all.flatMap((survey) => survey.replicas);
  const members = replicas.flatMap(({ config }) => [
    config.incoming,
    config.outgoing,
    config.learners,
  ]);
  const plans = new Map<GroupId, number>();
  for (const { group, config } of replicas) {
    plans.set(group, Math.max(config.plan, plans.get(group) ?? 0));
  }
  return {
    lost,
    controller,
    map,
    roster,
    confirmed: maximum(all.map((survey) => survey.roster.confirmed ?? 0)),
    rescued: plan.rescues.map(({ group, node }) => {
      const replica = survivingReplicas(group, surveys).find((one) => one.node === node)?.id ?? 0;
      return { group, node, replica };
    }),
    gone,
    plans,
    lastReplica: maximum([...replicas, ...members.flat()].map(({ id }) => id)),
    holdings,
    level: maximum(all.map(({ levels }) => levels.recorded)),
    now: host.clock.wall(),
  };
}

const keepersIn = derived(
  ({ rescues }: Plan) => new Map(rescues.map(({ group, node }) => [group, node])),
);

/** The nodes whose replicas count for a group, the one with the most up-to-date log first. */
export function sourceNodesOf(group: GroupId, surveys: Surveys, plan: Plan): NodeName[] {
  const keeper = keepersIn(plan).get(group);
  return keeper === undefined
    ? survivingReplicas(group, surveys).map(({ node }) => node)
    : [keeper];
}

/** The holdings of each group, from the replica that has applied the most. It waits for some time until each group has a leader. */
async function holdingsOf(
  host: InventoryHost,
  sources: ReadonlyMap<GroupId, readonly NodeName[]>,
  lastKnown: number,
  timeoutMs: number,
): Promise<readonly ReplicaHoldings[] | string> {
  const asked = [
    ...grouped([...sources].flatMap(([id, names]) => names.map((node) => [node, id] as const))),
  ];
  const end = host.clock.monotonic() + timeoutMs;
  for (;;) {
    const answers = await Promise.all(
      asked.map(([node, groups]) =>
        host.inventory(node, { holdings: { groups, lastKnownTable: lastKnown } }),
      ),
    );
    const missing = asked.find((_, i) => !answers[i])?.[0];
    if (missing !== undefined) return silent(missing);
    const best = new Map<GroupId, ReplicaHoldings>();
    const led = new Set<GroupId>();
    for (const one of answers.flatMap((answer) => answer?.holdings ?? [])) {
      if (one.applied >= (best.get(one.group)?.applied ?? 0)) best.set(one.group, one);
      if (one.isCurrent) led.add(one.group);
    }
    const vanished = [...sources].find(([id, names]) => names.length > 0 && !best.has(id));
    if (vanished) return `the replicas of group ${vanished[0]} have changed: repeat the command`;
    // A group whose members have different rosters may find no leader before they get the new map.
    if (led.size === best.size || host.clock.monotonic() >= end) return [...best.values()];
    await wait(host.clock, POLL_MS);
  }
}

function silent(node: NodeName): string {
  return `node ${node} has stopped answering: repeat the command`;
}

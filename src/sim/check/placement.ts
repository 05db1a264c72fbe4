import {
  type ClusterMap,
  countHosts,
  type GroupRecord,
  groupsNeeded,
  nextSteps,
  RecordWeights,
  rebalancingMoves,
  replicaNodesOf,
  type ShardId,
  type ShardWeight,
  spreadBytes,
} from '../../state/controller/index.ts';
import { dataReplicasOf } from '../invariants/inspect.ts';
import type { World } from '../world.ts';

/**
 * Returns everything that is still missing until nodes and replicas are in their places, in words (C5, C6, F26). Every machine must
 * run a node of the newest map, and the map must have no other nodes. The placement must need no more steps. Each replica must be
 * where the map has it, and its group must have exactly these voters.
 */
export function misplaced(world: World): string[] {
  const { map, machines } = world;
  if (!map) return ['nobody has a map'];
  const wrong = inQuarantine(world);
  const down = machines.filter(({ isRunning }) => !isRunning).map(({ name }) => name);
  for (const name of down) wrong.push(`${name} does not run`);
  const [here, known] = [machines.map(({ name }) => name), map.nodes.map(({ name }) => name)];
  for (const name of here) if (!known.includes(name)) wrong.push(`${name} is not in the map`);
  for (const name of known) if (!here.includes(name)) wrong.push(`${name} is still in the map`);
  for (const step of nextSteps(map, { down, dead: down })) {
    wrong.push(`there is a step to take: ${JSON.stringify(step)}`);
  }
  for (const group of map.groups) wrong.push(...misplacedOf(world, group));
  wrong.push(...replicaCountFaults(map));
  for (const { name, node } of machines) {
    if (node && node.map.number !== map.number) wrong.push(`${name} has an old map`);
    for (const { id, group } of node?.replicas.all() ?? []) {
      const isIts = map.groups.some(
        (one) => one.id === group && replicaNodesOf(one).includes(name),
      );
      if (!isIts) wrong.push(`${name} still has replica ${id} of group ${group}`);
    }
  }
  return wrong;
}

/** Returns the groups that lack the chosen number of replicas, or have too many of them in one zone, in words (C16). */
function replicaCountFaults({ nodes, groups, replicationFactor }: ClusterMap): string[] {
  if (replicationFactor === undefined) return [];
  const takers = nodes.filter(({ draining }) => !draining);
  const wanted = Math.min(replicationFactor, countHosts(takers));
  const zones = [...Map.groupBy(takers, ({ zone }) => zone).values()];
  return groups.flatMap(({ id, replicas }) => {
    if (replicas.length !== wanted)
      return `group ${id} has ${replicas.length} of ${wanted} replicas`;
    const counts = zones.map((inZone) => ({
      held: inZone.filter(({ name }) => replicas.some(({ node }) => node === name)).length,
      hosts: countHosts(inZone),
    }));
    const most = Math.max(...counts.map(({ held }) => held));
    const isUneven = counts.some(({ held, hosts }) => held < hosts && held + 1 < most);
    return isUneven ? `group ${id} has ${most} replicas in one zone` : [];
  });
}

/** Returns the replicas that are still in quarantine, in words. They must be replaced by new members in time (L2). */
export function inQuarantine({ machines }: World): string[] {
  return machines.flatMap(({ node }) =>
    [...(node?.replicas.all() ?? [])]
      .filter(({ raft }) => raft.quarantine > 0)
      .map(({ id, group }) => `replica ${id} of group ${group} is in quarantine`),
  );
}

function misplacedOf(world: World, { id, replicas, plan, changing }: GroupRecord): string[] {
  const wrong = changing ? [`group ${id} changes`] : [];
  const wanted = membersText(
    replicas.map(({ replica }) => replica),
    [],
    plan,
  );
  for (const { node, replica } of replicas) {
    const held = world.machine(node).node?.replicas.get(id);
    if (held?.id !== replica) {
      wrong.push(`${node} does not have replica ${replica} of group ${id}`);
      continue;
    }
    const { config } = held.raft;
    const others = [...config.outgoing, ...config.learners].map((member) => member.id);
    const voters = config.incoming.map((member) => member.id);
    const found = membersText(voters, others, config.plan);
    if (found !== wanted) {
      wrong.push(`replica ${replica} of group ${id} goes by ${found}, not by ${wanted}`);
    }
  }
  return wrong;
}

function membersText(voters: readonly number[], others: readonly number[], plan: number): string {
  const beside = others.length > 0 ? ` beside ${others.toSorted()}` : '';
  return `the voters ${voters.toSorted()}${beside} of plan ${plan}`;
}

/** Whether there are enough groups for the data (C13), and no shard should move for a better balance if only sizes count (C1). */
export function isEven(world: World): boolean {
  const { map, thresholds } = world;
  const weights = new Map<ShardId, ShardWeight>();
  for (const { machine } of dataReplicasOf(world)) {
    for (const { id, bytes } of machine.shards()) weights.set(id, { bytes, perSecond: 0 });
  }
  if (!map) return false;
  const segments = [...dataReplicasOf(world)].flatMap(({ machine }) => [
    ...machine.journal.segments(),
  ]);
  const records = new RecordWeights(map, segments);
  for (const { stream, shard } of records.writers(map)) {
    const recordBytes = records.bytesOf(stream, { shard: shard.id, epoch: shard.epoch });
    weights.set(shard.id, {
      bytes: (weights.get(shard.id)?.bytes ?? 0) + recordBytes,
      perSecond: 0,
    });
  }
  const bytes = [...weights.values()].reduce(
    (sum, weight) => sum + spreadBytes(weight.bytes, thresholds),
    0,
  );
  const joined = map.groups.filter((group) => group.joined).length;
  if (joined > 0 && joined < groupsNeeded(map, bytes, thresholds)) return false;
  return rebalancingMoves(map, weights, thresholds).length === 0;
}

import { crc32c, toHex } from '../../base/bytes/index.ts';
import { FLOOR_LEVEL } from '../../base/levels/index.ts';
import { isShardAtRest } from '../../state/controller/index.ts';
import {
  countJsonItems,
  isSameContents,
  localIndexFaults,
  recount,
} from '../../state/store/index.ts';
import { dataReplicasOf, inspectView, nodesOf, unlessDamaged } from '../invariants/inspect.ts';
import type { World } from '../world.ts';

/** The key of the group's configuration. It is written when a replica is flushed, so some replicas may not have it. */
const CONFIG_KEY = '0f';

/**
 * Returns everything that a replica of a data group has, including its data in memory: items, shards and sessions. Returns
 * undefined if there is no such replica.
 */
function readContent(world: World, name: string, group: number): Map<string, number> | undefined {
  const held = world.machine(name).node?.replicas.data(group);
  if (!held) return undefined;
  const { state } = held.replica;
  const content = new Map<string, number>();
  const view = state.view();
  const cursor = view.all();
  for (let pair = cursor.next(); pair; pair = cursor.next()) {
    content.set(toHex(pair.key), crc32c(pair.value));
  }
  cursor.close();
  view.close();
  for (const { key, value } of held.machine.cacheWrites(state)) {
    if (value) content.set(toHex(key), crc32c(value));
    else content.delete(toHex(key));
  }
  content.delete(CONFIG_KEY);
  return content;
}

/** Returns the differences between replicas of one group that have applied the same entries (S3, G12), in words. */
export function differences(world: World): string[] {
  const wrong: string[] = [];
  for (const { id } of world.machines.find(({ node }) => node)?.node?.map.groups ?? []) {
    const seen = new Map<number, { name: string; content: Map<string, number> }>();
    for (const { name, node } of world.machines) {
      const applied = node?.replicas.data(id)?.replica.state.appliedIndex;
      // A record may be damaged without the node having noticed it yet.
      const content = unlessDamaged(() => readContent(world, name, id));
      if (applied === undefined || !content) continue;
      const other = seen.getOrInsert(applied, { name, content });
      if (other.name === name) continue;
      const keys = new Set([...content.keys(), ...other.content.keys()]);
      const unlike = [...keys].filter((key) => content.get(key) !== other.content.get(key));
      if (unlike.length > 0) {
        wrong.push(`group ${id} at ${applied}: ${other.name} and ${name} differ in ${unlike[0]}`);
      }
    }
  }
  return wrong;
}

/**
 * Returns the shards whose counts do not match their content, in words. Shards are distributed by these counts, and moves are
 * checked with them (C1, C3).
 */
export function miscounted(world: World): string[] {
  return servedShardsOf(world).flatMap(({ held, shard }) => {
    const found = inspectView(held, recount(shard.id));
    if (!found || isSameContents(found, shard)) return [];
    return `${held.name}: shard ${shard.id} of group ${held.replica.group} has ${found.items} items of ${found.bytes} bytes, and counts ${shard.items} of ${shard.bytes}`;
  });
}

/** Returns the shards that count as rewritten although they have items that are stored as JSON, in words (E4). */
export function unrewritten(world: World): string[] {
  return servedShardsOf(world).flatMap(({ held, shard }) => {
    if (held.machine.level < FLOOR_LEVEL || shard.jsonFrom) return [];
    const found = inspectView(held, countJsonItems(shard.id));
    return found ? `${held.name}: shard ${shard.id} still has ${found} items as JSON` : [];
  });
}

/** Returns the shards whose local indexes do not match their items, in words (I7). */
export function misindexed(world: World): string[] {
  return servedShardsOf(world).flatMap(({ held, shard }) => {
    const faults = inspectView(held, localIndexFaults(shard.id)) ?? [];
    return faults.map((fault) => `${held.name}: group ${held.replica.group}: ${fault}`);
  });
}

function servedShardsOf(world: World) {
  return dataReplicasOf(world).flatMap((held) =>
    [...held.machine.shards()].flatMap((shard) =>
      shard.state === 'serving' ? { held, shard } : [],
    ),
  );
}

/** Whether every replica of every data group has applied all committed entries. */
export function areCaughtUp(world: World): boolean {
  const nodes = nodesOf(world);
  return (nodes[0]?.map.groups ?? []).every(({ id }) => {
    const replicas = nodes.flatMap((node) => node.replicas.get(id) ?? []);
    const last = Math.max(...replicas.map(({ status }) => status.lastIndex));
    return replicas.every(
      ({ state, status }) => state.appliedIndex === last && status.installingIndex === 0,
    );
  });
}

/** Whether every shard is at its home according to all nodes, and no other group has data of it. */
export function areAtHome(world: World): boolean {
  const nodes = nodesOf(world);
  const homes = new Map<number, number>();
  for (const { map } of nodes) {
    for (const record of map.tables.flatMap(({ shards }) => shards)) {
      if (!isShardAtRest(record)) return false;
      homes.set(record.id, record.group);
    }
  }
  return dataReplicasOf(world).every(({ replica, machine }) =>
    [...machine.shards()].every(({ id }) => homes.get(id) === replica.group),
  );
}

import { toHex, utf8Text } from '../../base/bytes/index.ts';
import type { DataReplica, Hole } from '../../cluster/node/index.ts';
import { voteResult } from '../../raft/index.ts';
import {
  type ClusterMap,
  type ControllerState,
  type GroupId,
  maximum,
  type ShardRecord,
  type TableId,
} from '../../state/controller/index.ts';
import { rangeText } from '../../state/item/index.ts';
import { itemsOf, type Shard } from '../../state/store/index.ts';
import { dataReplicasOf, inspect, nodesOf } from '../invariants/inspect.ts';
import type { World } from '../world.ts';

type Ids = Omit<ControllerState, 'map'>;

const IDS = ['nextTable', 'nextShard', 'nextReplica', 'nextGroup'] as const;

/**
 * Checks `nodes forget` against what the replicas really had (C10, C11):
 *
 * - Every item of a group that has kept its majority is served afterwards, and so is every item that a rescued replica had.
 * - Every range is served or named as a hole.
 * - No id is given out that the lost nodes had given out.
 *
 * Meanwhile, clients may create items and raise their attribute `n`, but not delete them.
 */
export class RecoveryCheck {
  readonly #world: World;
  /** The items that must stay, as JSON by their storage keys. */
  readonly #items = new Map<string, { readonly table: TableId; readonly json: string }>();
  /** The tables of global indexes, which may be built again, and those whose deletion was asked for. */
  readonly #spared = new Set<TableId>();
  #ids: Ids = { nextTable: 0, nextShard: 0, nextReplica: 0, nextGroup: 0 };

  constructor(world: World) {
    this.#world = world;
  }

  /** The items of this table need not stay. */
  spare(table: TableId): void {
    this.#spared.add(table);
  }

  /** Must be called in the moment in which the machines are lost, while they still run. */
  beforeLoss(lost: readonly string[]): void {
    const nodes = nodesOf(this.#world);
    const states = nodes.flatMap(({ replicas }) => replicas.controller?.machine.state ?? []);
    const next = (name: keyof Ids) => [name, maximum(states.map((state) => state[name]))];
    this.#ids = Object.fromEntries(IDS.map(next)) as Ids;
    this.#spareIndexes();
    const left = nodes.filter(({ self }) => !lost.includes(self));
    for (const [group, replicas] of this.#replicas()) {
      const isLeft = (id: number) => left.some((node) => node.replicas.get(group)?.id === id);
      if (!replicas.every(({ replica }) => voteResult(replica.raft.config, isLeft) === 'won'))
        continue;
      this.#note(mostApplied(replicas), ['serving']);
    }
  }

  /** Must be called when the nodes that are left have caught up with each other. */
  beforeRecovery(): void {
    this.#spareIndexes();
    for (const replicas of this.#replicas().values()) {
      const best = mostApplied(replicas);
      const { appliedIndex } = best.replica.state;
      // Entries that are not applied yet may move the items away.
      const isAll = replicas.every(({ replica }) => replica.raft.lastIndex <= appliedIndex);
      const isKnown = this.#world.map?.groups.some(({ id }) => id === best.replica.group);
      if (isAll && isKnown && best.replica.mayBeSoleVoter) this.#note(best, ['serving', 'fenced']);
    }
  }

  /** Returns what is wrong, in words. `named` is what the command has said. No shard may still be waiting to be served. */
  faults(holes: readonly Hole[], named: string | undefined): string[] {
    const { map } = this.#world;
    if (!map) return ['[C10] no node has a map'];
    return [...this.#lostItems(), ...this.#unnamed(map, holes, named), ...this.#reusedIds(map)];
  }

  #spareIndexes(): void {
    for (const { node } of this.#world.machines) {
      const maps = [node?.map, node?.replicas.controller?.machine.map];
      for (const { id, indexOf } of maps.flatMap((map) => map?.tables ?? [])) {
        if (indexOf !== undefined) this.spare(id);
      }
    }
  }

  #replicas(): Map<GroupId, DataReplica[]> {
    return Map.groupBy(dataReplicasOf(this.#world), ({ replica }) => replica.group);
  }

  #note(held: DataReplica, states: readonly Shard['state'][]): void {
    for (const [key, item] of itemsIn(held, states)) {
      const known = this.#items.get(key);
      if (!known || countOf(item.json) > countOf(known.json)) this.#items.set(key, item);
    }
  }

  #lostItems(): string[] {
    const found = new Map<string, string>();
    for (const replicas of this.#replicas().values()) {
      for (const [key, { json }] of itemsIn(mostApplied(replicas), ['serving', 'fenced'])) {
        if (countOf(json) >= countOf(found.get(key) ?? '')) found.set(key, json);
      }
    }
    const lost = [...this.#items].filter(([key, { table, json }]) => {
      const now = found.get(key);
      const isKept = now === json || (now !== undefined && countOf(now) > countOf(json));
      return !isKept && !this.#spared.has(table);
    });
    const [key, item] = lost[0] ?? [];
    if (key === undefined) return [];
    return [
      `[C11] ${lost.length} items are gone or older, as ${item?.json} at ${key}: ${found.get(key)}`,
    ];
  }

  #unnamed({ tables }: ClusterMap, holes: readonly Hole[], named: string | undefined): string[] {
    const replicas = this.#replicas();
    const isHeld = ({ id, group, movingTo, becomes }: ShardRecord) =>
      movingTo !== 0 ||
      becomes !== undefined ||
      (replicas.get(group) ?? []).some(({ machine }) => machine.shard(id)?.state === 'serving');
    const wrong = holes.flatMap((hole) =>
      hole.state === 'lost' && (named?.includes(rangeText(hole)) ?? true)
        ? []
        : `[C10] the command has not named the hole ${JSON.stringify(hole)}`,
    );
    for (const { spec, status, shards } of tables) {
      if (status !== 'ACTIVE') continue;
      for (const record of shards) {
        if (record.state === 'creating' || isHeld(record)) continue;
        if (holes.some(({ shard }) => shard === record.id)) continue;
        wrong.push(`[C10] ${rangeText(record)} of ${spec.name} is neither served nor a hole`);
      }
    }
    return wrong;
  }

  #reusedIds(map: ClusterMap): string[] {
    const state = this.#world.leader(0)?.node?.replicas.controller?.machine.state;
    const wrong = IDS.filter((name) => state && state[name] < this.#ids[name]).map(
      (name) => `[S6] ${name} is ${state?.[name]} again, and was ${this.#ids[name]}`,
    );
    for (const { id, state: phase } of map.tables.flatMap(({ shards }) => shards)) {
      if (phase === 'lost' && id < this.#ids.nextShard)
        wrong.push(`[S6] a hole has the old id ${id}`);
    }
    return wrong;
  }
}

function mostApplied(replicas: readonly DataReplica[]): DataReplica {
  const applied = ({ replica }: DataReplica) => replica.state.appliedIndex;
  return replicas.reduce((a, b) => (applied(b) > applied(a) ? b : a));
}

function* itemsIn({ machine, replica }: DataReplica, states: readonly Shard['state'][]) {
  for (const { id, table, state } of machine.shards()) {
    if (!states.includes(state)) continue;
    for (const { key, json } of inspect(machine, itemsOf(id), replica.state)) {
      yield [toHex(key), { table, json: utf8Text(json) }] as const;
    }
  }
}

function countOf(json: string): number {
  return Number(/"n":\{"N":"(\d+)"/.exec(json)?.[1] ?? 0);
}

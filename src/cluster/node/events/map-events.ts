import { grouped } from '../../../base/collections/index.ts';
import type { EventLog, EventName } from '../../../base/monitor/index.ts';
import {
  type ClusterMap,
  type GroupRecord,
  recordChanges,
  recordWith,
  shardChanges,
  type Table,
} from '../../../state/controller/index.ts';
import type { Replicas } from '../hosting/replicas.ts';
import { boundedList } from '../lists/phrases.ts';

type Change = readonly [event: EventName, text: string];

/**
 * Logs the changes of members, replicas and shards, in one line for each kind and tick (O4). Only the controller's leader does, so that
 * the cluster has each line once.
 */
export class MapEvents {
  readonly #events: EventLog;
  readonly #replicas: Pick<Replicas, 'controller'>;
  #known: ClusterMap | undefined;

  constructor(events: EventLog, replicas: Pick<Replicas, 'controller'>) {
    this.#events = events;
    this.#replicas = replicas;
  }

  tick(): void {
    const { replica, machine } = this.#replicas.controller ?? {};
    const before = this.#known;
    // The entries that are replayed after a start have been logged before.
    const map = replica?.isReplaying || machine?.isRebuilding ? undefined : machine?.map;
    this.#known = map;
    if (!map || !before || map === before || before.number === 0 || !replica?.isLeader) return;
    for (const [event, all] of grouped(changesBetween(before, map))) {
      this.#events.record(event, boundedList(all, '; '), { fields: { count: all.length } });
    }
  }
}

function* changesBetween(before: ClusterMap, after: ClusterMap): Iterable<Change> {
  if (after.level > before.level)
    yield ['level-raised', `the cluster has level ${after.level} now`];
  if (after.nodes !== before.nodes) yield* memberChanges(before, after);
  for (const group of recordChanges(before.groups, after.groups).changed) {
    yield* replicaChanges(recordWith(before.groups, group.id), group);
  }
  for (const table of recordChanges(before.tables, after.tables).changed) {
    const old = recordWith(before.tables, table.id);
    if (old && old.shards !== table.shards) yield* changesOfShards(old, table);
  }
}

function* memberChanges(before: ClusterMap, after: ClusterMap): Iterable<Change> {
  const left = new Map(before.nodes.map((node) => [node.name, node]));
  for (const { name, incarnation, draining } of after.nodes) {
    const old = left.get(name);
    left.delete(name);
    if (!old) yield ['member-joined', `${name} has joined the cluster`];
    else if (old.incarnation !== incarnation)
      yield [
        'member-replaced',
        `${name} has been replaced by a node of the same name, with an empty data directory`,
      ];
    else if (draining && !old.draining) yield ['member-draining', `${name} is being drained`];
    else if (!draining && old.draining)
      yield ['member-undrained', `${name} is no longer being drained`];
  }
  for (const name of left.keys()) yield ['member-removed', `${name} is removed from the cluster`];
}

function* replicaChanges(old: GroupRecord | undefined, group: GroupRecord): Iterable<Change> {
  const { id, replicas, changing } = group;
  const nodes = replicas.map(({ node }) => node).join(', ');
  if (!old) return yield ['group-created', `group ${id} is created on ${nodes}`];
  const [from, to] = [onlyIn(old, group), onlyIn(group, old)];
  if (from && to) yield ['replica-moving', `group ${id} moves from ${from} to ${to}`];
  else if (to) yield ['replica-moving', `group ${id} gets a replica on ${to}`];
  else if (from) yield ['replica-moving', `group ${id} gives up its replica on ${from}`];
  if (!changing && (old.changing || from || to))
    yield ['replica-moved', `group ${id} has its new members: ${nodes}`];
}

/** The nodes of the replicas that only the first record has. */
function onlyIn(one: GroupRecord, other: GroupRecord): string {
  return one.replicas
    .filter(({ replica }) => !other.replicas.some((record) => record.replica === replica))
    .map(({ node }) => node)
    .join(', ');
}

function* changesOfShards(before: Table, after: Table): Iterable<Change> {
  const { spec } = after;
  const { added, removed } = shardChanges(before, after);
  const known = new Map(removed.map((shard) => [shard.id, shard]));
  for (const { id, group, movingTo, parents, state, hashStart, hashEnd } of added) {
    const old = known.get(id);
    const parent = known.get(parents[0] ?? 0);
    const shard = `shard ${id} of table ${spec.name}`;
    if (state === 'lost' && old?.state !== 'lost') {
      yield ['shard-lost', `${shard} is lost, and is not served`];
    } else if (!old && parent?.hashStart === hashStart && parent.hashEnd === hashEnd) {
      yield ['shard-rolled-over', `${shard} replaces shard ${parent.id} in its stream`];
    } else if (!old && parents.length > 0) {
      yield parents.length === 1
        ? ['shard-split', `${shard} is split from shard ${parents[0]}`]
        : ['shards-merged', `${shard} is merged from shards ${parents.join(', ')}`];
    }
    if (old && old.group !== group)
      yield ['shard-moved', `${shard} has moved from group ${old.group} to group ${group}`];
    if (movingTo !== 0 && movingTo !== old?.movingTo)
      yield ['shard-moving', `${shard} moves from group ${group} to group ${movingTo}`];
  }
}

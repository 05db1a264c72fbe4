import { hexU32 } from '../../base/bytes/index.ts';
import { type GroupId, type NodeName, replicaNodesOf } from '../../state/controller/index.ts';
import { type Fault, type FaultContext, waysOf } from './fault-context.ts';
import { PROCESS_FAULTS } from './process-faults.ts';

/** The time after which groups that left join again, in milliseconds. */
const AWAY_MS = [200, 8_000] as const;
/** The time between the start of a change and a cut of the network, and the duration of the cut, in milliseconds. */
const CUT_AFTER_MS = [0, 300] as const;
const CUT_MS = [500, 12_000] as const;
/** The interval at which the end of a change is checked, in milliseconds, and the maximum number of checks. */
const POLL_MS = 25;
const POLLS_MAX = 200;

/** The maximum number of shards of all tables. With more, none is split. */
const SHARDS_MAX = 30;

export const RESHARDING = {
  /** A shard moves to another group. */
  'move-shard': ({ machine, random, operator }) => {
    const { tables = [], groups = [] } = machine.node?.map ?? {};
    const shards = tables.flatMap((table) => table.shards);
    if (shards.length === 0 || groups.length < 2) return false;
    const { id: shard } = random.pick(shards);
    void operator.request(machine, { kind: 'move-shard', shard, to: random.pick(groups).id });
    return true;
  },
  /** A shard is split in the middle or at a random hash. */
  'split-shard': ({ machine, random, operator }) => {
    const shards = (machine.node?.map.tables ?? []).flatMap((table) => table.shards);
    if (shards.length === 0 || shards.length >= SHARDS_MAX) return false;
    const { id: shard } = random.pick(shards);
    const word = () => hexU32(random.uint32());
    const at = random.once(2) ? {} : { at: word() + word() };
    void operator.request(machine, { kind: 'split-shard', shard, ...at });
    return true;
  },
  /** Two neighbouring shards are merged. If they are on different groups, one of them moves first. */
  'merge-shards': ({ machine, random, operator }) => {
    const neighbours = (machine.node?.map.tables ?? []).flatMap(({ shards }) =>
      shards.slice(1).flatMap((upper, i) => [[shards[i], upper] as const]),
    );
    if (neighbours.length === 0) return false;
    const [lower, upper] = random.pick(neighbours);
    if (!lower) return false;
    void operator.request(
      machine,
      lower.home === upper.home
        ? { kind: 'merge-shards', shard: lower.id, next: upper.id }
        : { kind: 'move-shard', shard: upper.id, to: lower.home },
    );
    return true;
  },
} as const satisfies Readonly<
  Record<string, (context: Pick<FaultContext, 'machine' | 'random' | 'operator'>) => boolean>
>;

/** Changes that an operator or the controller requests while other faults are active. */
export const MEMBER_FAULTS = {
  /** A replica of some group moves to a node that does not have one. */
  'move-replica': (context) => moveReplica(context) !== undefined,
  /** Like `move-replica`, and the new replica or the leader of the group is cut off during the change. */
  'cut-at-change': (context) => {
    const { world, random, later, cut, happened } = context;
    const move = moveReplica(context);
    if (!move) return false;
    const isNewcomer = random.once(2);
    later(random.between(...CUT_AFTER_MS), () => {
      const name = isNewcomer ? move.to : world.leader(move.group)?.name;
      if (name === undefined) return;
      cut(waysOf(world, name), random.between(...CUT_MS));
      happened();
    });
    return false;
  },
  /**
   * Like `move-replica`, and a node stops in good order when the change has just been completed: that of the new replica, of the
   * old one, or of the leader.
   */
  'stop-at-change': (context) => {
    const { world, random, later, happened } = context;
    const move = moveReplica(context);
    if (!move) return false;
    const { group: id, from, to } = move;
    const poll = (polls: number) =>
      later(POLL_MS, () => {
        const group = world.map?.groups.find((one) => one.id === id);
        const isOver = group?.replicas.some(({ node }) => node === to) && !group.changing;
        if (!isOver && polls < POLLS_MAX) poll(polls + 1);
        if (!isOver) return;
        const name = random.pick([from, to, world.leader(id)?.name ?? to]);
        const machine = world.machines.find((one) => one.name === name);
        if (machine && PROCESS_FAULTS.stop({ ...context, machine, name })) happened();
      });
    poll(0);
    return false;
  },
  /** Like `move-replica`, and another node of the group is drained during the change, which may redirect it. */
  'drain-at-change': (context) => {
    const { world, random, later, operator, damaged, happened } = context;
    const move = moveReplica(context);
    if (!move) return false;
    later(random.between(...CUT_AFTER_MS), () => {
      const { replicas = [] } = world.map?.groups.find(({ id }) => id === move.group) ?? {};
      const others = replicas.filter(({ node }) => node !== move.from && node !== move.to);
      if (others.length > 0 && operator.drain(random.pick(others).node, damaged)) happened();
    });
    return false;
  },
  ...RESHARDING,
  /** Groups leave, so that their shards move away, and join again. */
  'leave-and-join': ({ machine, random, later, operator }) => {
    const groups = (machine.node?.map.groups ?? []).filter(({ id }) => id > 0 && random.once(2));
    if (groups.length === 0) return false;
    const ids = groups.map(({ id }) => id);
    later(random.between(...AWAY_MS), () => {
      const back = ids.map((id) => ({ id, nodes: [] }));
      void operator.request(machine, { kind: 'join', groups: back });
    });
    operator.leave(machine, ids);
    return true;
  },
  /** The groups get five replicas in place of three, or the reverse. Five stay longer, so that other faults meet them. */
  'change-replicas': ({ world, machine, random, operator }) => {
    const { map } = world;
    if (!map) return false;
    const hasFive = map.replicationFactor === 5;
    if (hasFive && !random.once(2)) return false;
    void operator.request(machine, { kind: 'set-replicas', replicas: hasFive ? 3 : 5 });
    return true;
  },
  /** A new machine joins. */
  'join-node': ({ operator }) => operator.bring(),
  /** A node is drained and removed. */
  'drain-node': ({ operator, name, damaged }) => operator.drain(name, damaged),
  /** A drain is ended soon after it has begun. */
  'undrain-node': ({ world, operator, name, damaged }) =>
    world.map !== undefined && operator.drainByMistake(name, damaged),
  /** A machine is lost with its disk and replaced by a new one. If a disk has lost data before, it is that machine. */
  'lose-node': ({ operator, world, name, damaged = name }) => {
    // A second disk that loses data might complete a majority.
    const mayLie = world.machines.some((other) => other.name !== damaged && other.disk.lie);
    return !mayLie && operator.lose(damaged);
  },
} as const satisfies Readonly<Record<string, Fault>>;

interface Move {
  readonly group: GroupId;
  readonly from: NodeName;
  readonly to: NodeName;
}

function moveReplica(context: FaultContext): Move | undefined {
  const { random, machine, names, damaged, operator } = context;
  const groups = machine.node?.map.groups ?? [];
  if (groups.length === 0) return undefined;
  const group = random.pick(groups);
  const { id, replicas, changing } = group;
  const holders = replicaNodesOf(group);
  const free = names.filter((name) => !holders.includes(name) && name !== damaged);
  if (free.length === 0 || changing) return undefined;
  const from = random.pick(replicas).node;
  const to = random.pick(free);
  void operator.ask(machine, { kind: 'move-replica', group: id, from, to });
  return { group: id, from, to };
}

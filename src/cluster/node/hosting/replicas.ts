import { InvariantError } from '../../../base/invariant/index.ts';
import { DiskError, wait } from '../../../base/ports/index.ts';
import type { Config, Member, ReplicaId } from '../../../raft/index.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  ControllerMachine,
  type GroupId,
  type GroupRecord,
  type NodeName,
  patchBetween,
  type ReplicaRecord,
  recordChanges,
  recordWith,
} from '../../../state/controller/index.ts';
import { DataMachine, type MachineLimits, type VectorCache } from '../../../state/store/index.ts';
import type { ReplicaStates } from '../../../storage/engine/index.ts';
import type { RecoveredReplica } from '../../../storage/log/index.ts';
import {
  type EntryName,
  type MemberPlan,
  type RecoveredLog,
  Replica,
  type ReplicaHost,
  type ReplicaLimits,
  readRecovered,
} from '../../group/index.ts';
import { type Lineage, quarantineForgotten } from '../records/lineage.ts';
import { causeText, type QuarantineRecord, quarantineText } from '../records/quarantine.ts';
import {
  EMPTY_ROSTER,
  isSuperseded,
  type Roster,
  RosterFile,
  replicaRecordOn,
  replicasOn,
  rosterOf,
} from '../records/roster.ts';

/** The delay before retrying a step that found the disk full. */
const NO_ROOM_MS = 2_000;
/** A node may open hundreds of replicas. It yields to the event loop at this interval, so that its peers still get heartbeats. */
const OPENING_TURN_MS = 50;
/** The delay of a map when a simulation makes it late, in milliseconds. */
const LATE_MS = 700;
/** The simulated delay for the opening of replicas. The groups that the node's return has woken are asleep again by then. */
const LATE_OPENING_MS = 3_000;

/** The replica of a data group on this node. */
export interface DataReplica {
  readonly replica: Replica;
  readonly machine: DataMachine;
}

export interface ControllerReplica {
  readonly replica: Replica;
  readonly machine: ControllerMachine;
}

export interface ReplicasOptions {
  readonly host: ReplicaHost;
  /** See `ReplicaOptions`. */
  readonly schedule: (replica: Replica) => void;
  readonly onBroken: (replica: Replica, error: unknown) => void;
  readonly isSick: (node: NodeName) => boolean;
  readonly states: ReplicaStates;
  readonly recovered: ReadonlyMap<ReplicaId, RecoveredReplica>;
  readonly quarantine: readonly QuarantineRecord[];
  readonly self: NodeName;
  readonly incarnation: string;
  readonly limits: Partial<ReplicaLimits>;
  readonly machine: MachineLimits | undefined;
  readonly vectors?: VectorCache;
  /** The lineage of this data directory. */
  readonly lineage: Lineage;
  /** See `ReplicaOptions`. */
  readonly skipped: readonly EntryName[];
}

/** A replica of this node that stopped because an invariant was broken. It takes no part in its group (V7). */
interface BrokenReplica {
  readonly replica: Replica;
  readonly reason: string;
}

/**
 * The replicas on this node. They are opened when the node starts, and created only when the controller's map has a record of them for this
 * node (C6).
 */
export class Replicas {
  readonly #options: ReplicasOptions;
  /** The groups that this node knows, with their members and the nodes that these are on. */
  readonly #groups = new Map<GroupId, GroupRecord>();
  /** The groups among them whose members are changing. */
  readonly #moving = new Set<GroupId>();
  readonly #data = new Map<GroupId, DataReplica>();
  #quarantine: readonly QuarantineRecord[];
  #newest: ReplicaId = 0;
  #roster = EMPTY_ROSTER;
  /** Several maps may come while a roster is being written. Then only the newest of them is written. */
  readonly #file: RosterFile;
  /**
   * The newest roster was lost, and the one in use may be older than the replicas here. Until the controller has sent the newest map, only
   * replicas that are in the log are opened, none is deleted, and the roster is not written.
   */
  #isUncertain = false;
  /**
   * The disk has replicas that the roster does not name, and the roster does not tell whether they were removed or are newer than itself.
   */
  #hasOthers = false;
  #controller: ControllerReplica | undefined;
  /** Replicas that have stopped alone (V7). */
  readonly #broken = new Map<GroupId, BrokenReplica>();
  #changing = Promise.resolve();
  #closed = false;
  readonly #onPendingChange: (() => void)[] = [];

  constructor(options: ReplicasOptions) {
    this.#options = options;
    this.#quarantine = options.quarantine;
    this.#file = new RosterFile(options.host.disk, options.host.buggify);
  }

  /** The newest nodes and groups that this node knows. */
  get roster(): Roster {
    return this.#roster;
  }

  /** The highest id among the replicas that this process has opened. */
  get newest(): ReplicaId {
    return this.#newest;
  }

  get controller(): ControllerReplica | undefined {
    return this.#controller;
  }

  data(group: GroupId): DataReplica | undefined {
    return this.#data.get(group);
  }

  get(group: GroupId): Replica | undefined {
    return group === CONTROLLER_GROUP ? this.#controller?.replica : this.#data.get(group)?.replica;
  }

  get broken(): readonly BrokenReplica[] {
    return [...this.#broken.values()];
  }

  /** The replica has stopped by itself and does not belong to the running replicas any more. Its state and its log stay on the disk. */
  onBroken(replica: Replica, reason: string): void {
    this.#leave(replica.group);
    this.#broken.set(replica.group, { replica, reason });
  }

  allData(): IterableIterator<DataReplica> {
    return this.#data.values();
  }

  *all(): Iterable<Replica> {
    if (this.#controller) yield this.#controller.replica;
    for (const { replica } of this.#data.values()) yield replica;
  }

  /** `listener` is called when a group has a change for global indexes or another region after it had none. */
  onPendingChange(listener: () => void): void {
    this.#onPendingChange.push(listener);
  }

  /** The node that has a replica. */
  nodeOf(group: GroupId, replica: ReplicaId): NodeName | undefined {
    for (const record of this.#records(group)) if (record.replica === replica) return record.node;
    return undefined;
  }

  /** The replica of the group on a node. */
  replicaOn(group: GroupId, node: NodeName): ReplicaId | undefined {
    return this.#records(group).find((record) => record.node === node)?.replica;
  }

  members(group: GroupId): readonly ReplicaId[] {
    return this.#groups.get(group)?.replicas.map(({ replica }) => replica) ?? [];
  }

  /** Whether the group has yet to reach the members that this node's map plans for it. */
  isChanging(group: GroupId): boolean {
    return this.#groups.get(group)?.changing ?? false;
  }

  /** The replica that should lead the group while its node is fit to lead. */
  preferredLeader(group: GroupId): ReplicaId | undefined {
    return this.#groups.get(group)?.replicas[0]?.replica;
  }

  /** Why a replica of this node does not vote or acknowledge (L2). Undefined if it does. */
  quarantineOf(replica: ReplicaId): QuarantineRecord | undefined {
    return this.#quarantine.find((record) => record.replica === replica);
  }

  /** Everything that was ever found wrong on this node's disk, also if the replicas have been rebuilt since. */
  get damage(): readonly string[] {
    return [...new Set(this.#quarantine.map(causeText))];
  }

  /** The node belongs to a cluster. Must be called once, before anything else. `isUncertain` says that the newest roster was lost. */
  know(roster: Roster, isUncertain = false): void {
    this.#take(roster);
    this.#isUncertain = isUncertain;
  }

  /** Whether the newest map is needed to decide what happens to some replicas here: see `settle`. */
  get isUnsettled(): boolean {
    return this.#isUncertain || this.#hasOthers;
  }

  get snapshots(): ReplicaHost['snapshotWork'] {
    return this.#options.host.snapshotWork;
  }

  /** Creates and deletes replicas by a map that was the newest one at some moment after this node had opened its replicas. */
  settle(map: ClusterMap): Promise<void> {
    if (map.number > this.#roster.number) this.#take(rosterOf(map));
    this.#changing = this.#changing.then(async () => {
      // This must not happen earlier. A change that is still in progress may follow an older map, with replicas that this node has deleted
      // since.
      this.#isUncertain = false;
      const roster = this.#roster;
      await this.#write(roster);
      const held = [...this.all()].map(({ group }) => group);
      for (const id of new Set([...held, ...this.#broken.keys(), ...this.#groups.keys()])) {
        if (!this.#closed && this.#concerns(id, roster)) await this.#follow(id, roster);
      }
      if (!this.#closed) await this.#clearOthers(roster, true);
    });
    return this.#changing;
  }

  /** Opens the replicas that this node had before. */
  async open(): Promise<void> {
    const { clock, buggify } = this.#options.host;
    if (buggify('node: replicas open late')) await wait(clock, LATE_OPENING_MS);
    if (this.#closed) return;
    await this.#clearOthers(this.#roster);
    // The members of all groups are known before the first replica runs. The controller's replica comes last, because it brings maps, which
    // must find the others open. The preferred leaders come first, so that the followers yield to their replay.
    const rankOf = ({ id, replicas }: GroupRecord) =>
      id === CONTROLLER_GROUP ? 2 : Number(replicas[0]?.node !== this.#options.self);
    const groups = this.#roster.groups
      .filter((group) => replicaRecordOn(group, this.#options.self))
      .sort((a, b) => rankOf(a) - rankOf(b));
    const logs = await this.#readLogs(replicasOn(this.#roster, this.#options.self));
    let pausedAt = clock.monotonic();
    for (const group of groups) {
      await this.#whenRoom(() => this.#openGroup(group, logs));
      if (clock.monotonic() - pausedAt < OPENING_TURN_MS) continue;
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      pausedAt = clock.monotonic();
    }
    // A leader that was elected earlier could neither serve nor send heartbeats, and its followers would replace it.
    for (const replica of this.#closed ? [] : this.all()) replica.campaignEarly(true);
  }

  /** Reads what the log had of these replicas at the start. They must not have run since. */
  #readLogs(replicas: readonly ReplicaId[]): Promise<Map<ReplicaId, RecoveredLog>> {
    const { host, states, recovered } = this.#options;
    const found = [...recovered].filter(([replica]) => replicas.includes(replica));
    return readRecovered(host.log, found, (replica) => states.durableIndex(replica));
  }

  /**
   * Creates the replicas that the map has for this node, and deletes those that it does not have any more. Returns false and does nothing
   * if the map is not newer than the known one (C4): after a start, the controller's replica on this node applies its old entries again.
   */
  onMap(map: ClusterMap): boolean {
    if (map.number <= this.#roster.number) return false;
    const before = this.#roster;
    const changed = this.#take(rosterOf(map));
    const areNodesSame = !patchBetween([before.nodes, before.removed], [map.nodes, map.removed]);
    const isRestSame = areNodesSame && before.requiresKeys === map.requiresKeys;
    if (changed.length === 0 && isRestSame) return true;
    const { clock, buggify, fatal } = this.#options.host;
    // The roster is durable before replicas are created or deleted, so that the node finds them after a restart without the controller.
    // Newer maps wait for their turn.
    this.#changing = this.#changing
      .then(async () => {
        const roster = this.#roster;
        if (buggify('node: a map is late on the disk')) await wait(clock, LATE_MS);
        const isOwn = (id: GroupId) => id === CONTROLLER_GROUP || this.#concerns(id, roster);
        await this.#write(roster, isRestSame && !changed.some(isOwn));
        for (const id of changed) {
          if (!this.#concerns(id, roster)) continue;
          // If the node is stopping, the roster may not have been written.
          if (this.#closed) return;
          await this.#follow(id, roster);
        }
      })
      .catch(fatal);
    return true;
  }

  /** Stores the number of a map as `Roster.confirmed`. Resolves with whether it is on the disk. */
  async confirm({ number }: ClusterMap): Promise<boolean> {
    const { fatal } = this.#options.host;
    if (number > (this.#roster.confirmed ?? 0))
      this.#roster = { ...this.#roster, confirmed: number };
    this.#changing = this.#changing.then(() => this.#write(this.#roster)).catch(fatal);
    await this.#changing;
    return !this.#closed && (this.#file.written?.confirmed ?? 0) >= number;
  }

  async #write(roster: Roster, isForeign = false): Promise<void> {
    if (this.#file.written === roster || this.#isUncertain) return;
    await this.#whenRoom(() => this.#file.write(roster, isForeign));
  }

  /** Returns the groups that have changed. */
  #take(roster: Roster): GroupId[] {
    const { changed, gone } = recordChanges(this.#roster.groups, roster.groups);
    // A roster that is made from a map lacks `confirmed`, which stays as it is.
    this.#roster = { ...this.#roster, ...roster };
    const differing = changed.filter((group) => patchBetween(this.#groups.get(group.id), group));
    for (const id of gone) {
      this.#groups.delete(id);
      this.#moving.delete(id);
    }
    for (const group of changed) {
      this.#groups.set(group.id, group);
      this.#moving[group.changing ? 'add' : 'delete'](group.id);
    }
    return [...gone, ...differing.map(({ id }) => id)].sort((a, b) => a - b);
  }

  /** The groups whose members have to change, with the controller's plan for them, as far as this node knows. */
  *moving(): Iterable<{ readonly replica: Replica; readonly plan: MemberPlan }> {
    for (const id of this.#moving) {
      const [group, replica] = [this.#groups.get(id), this.get(id)];
      if (!group || !replica) continue;
      yield { replica, plan: { number: group.plan, voters: membersOf(group.replicas) } };
    }
  }

  get #isRemoved(): boolean {
    return this.#roster.removed.some(
      ({ incarnation }) => incarnation === this.#options.incarnation,
    );
  }

  #leave(group: GroupId): void {
    if (group === CONTROLLER_GROUP) this.#controller = undefined;
    else this.#data.delete(group);
  }

  #concerns(id: GroupId, { groups }: Roster): boolean {
    const group = recordWith(groups, id);
    return !!(
      this.get(id) ??
      this.#broken.get(id) ??
      (group && replicaRecordOn(group, this.#options.self))
    );
  }

  /** Creates or deletes this node's replica of a group, as the roster says. */
  async #follow(id: GroupId, { groups }: Roster): Promise<void> {
    const held = this.get(id) ?? this.#broken.get(id)?.replica;
    const group = recordWith(groups, id);
    const own = group && replicaRecordOn(group, this.#options.self);
    // The node was replaced and is about to exit. Its data stays as it is.
    if (own && own.incarnation !== this.#options.incarnation && this.#isRemoved) return;
    if (held && own?.replica !== held.id && !this.#isUncertain) {
      this.#leave(id);
      this.#broken.delete(id);
      await held.remove();
    }
    if (!group || this.get(id) || this.#broken.has(id)) return;
    await this.#whenRoom(() => this.#openGroup(group));
    this.get(id)?.campaignEarly(true);
  }

  /**
   * Deletes replicas that are on the disk but not in the roster: the last process may have exited before it deleted them. A replica
   * stays if it may be newer than the roster. `isNewest` says that the roster is the newest, so that no replica can be. A map that
   * has arrived since must not count, because the replicas that it removes are still open.
   */
  async #clearOthers(roster: Roster, isNewest = false): Promise<void> {
    const { host, states, recovered, self } = this.#options;
    const own = new Set(replicasOn(roster, self));
    const isGone = (replica: ReplicaId) =>
      isNewest || (!this.#isUncertain && isSuperseded(roster, replica));
    const others = [...recovered.keys(), ...states.replicas()].filter((one) => !own.has(one));
    this.#hasOthers = others.some((replica) => !isGone(replica));
    for (const replica of new Set(others)) {
      if (!isGone(replica)) continue;
      if (recovered.has(replica)) host.log.remove(replica);
      if (states.replicas().includes(replica)) await (await states.open(replica)).remove();
    }
  }

  /** The records of all replicas that may be members of the group. */
  #records(group: GroupId): readonly ReplicaRecord[] {
    const record = this.#groups.get(group);
    if (!record) return [];
    const { replicas, leaving } = record;
    return leaving.length > 0 ? [...replicas, ...leaving] : replicas;
  }

  /** The node is stopping. Changes that have not begun do not begin any more, and the one that is in flight is waited for. */
  async close(): Promise<void> {
    this.#closed = true;
    for (const replica of this.all()) replica.close();
    await this.#changing;
  }

  /** Runs a step. If the disk is full, it tries again until there is free space. The other replicas of the group work in the meantime (F7). */
  async #whenRoom(step: () => Promise<void>): Promise<void> {
    const { notice, clock } = this.#options.host;
    for (let tries = 0; !this.#closed; tries++) {
      try {
        return await step();
      } catch (error) {
        if (!(error instanceof DiskError && error.code === 'full')) throw error;
        if (tries === 0) notice(`no room for new replicas: ${error.message}`);
      }
      await wait(clock, NO_ROOM_MS);
    }
  }

  async #openGroup(group: GroupRecord, logs?: ReadonlyMap<ReplicaId, RecoveredLog>): Promise<void> {
    const { host, schedule, onBroken, states, recovered, self, incarnation, limits } =
      this.#options;
    const mine = replicaRecordOn(group, self);
    if (!mine || (this.#isUncertain && !recovered.has(mine.replica))) return;
    if (mine.incarnation !== incarnation) {
      if (this.#isRemoved) return;
      throw new InvariantError(
        `replica ${mine.replica} belongs to another data directory of ${self}`,
      );
    }
    const machine =
      group.id === CONTROLLER_GROUP
        ? new ControllerMachine()
        : new DataMachine(this.#options.machine, this.#options.vectors);
    if (machine instanceof DataMachine) {
      machine.onPendingChange(() =>
        host.clock.endOfTurn(() => {
          for (const listener of this.#onPendingChange) listener();
        }),
      );
    }
    const found = recovered.get(mine.replica);
    const { lineage } = this.#options;
    const isForgotten = !found && mine.replica <= lineage.promised;
    if (isForgotten && !this.quarantineOf(mine.replica)) {
      this.#quarantine = await quarantineForgotten(
        host.disk,
        lineage,
        this.#quarantine,
        mine.replica,
      );
    }
    this.#newest = Math.max(this.#newest, mine.replica);
    const quarantined = this.quarantineOf(mine.replica);
    if (quarantined) {
      host.notice(`replica ${mine.replica} of group ${group.id} is ${quarantineText(quarantined)}`);
    }
    const state = await states.open(mine.replica);
    const logged =
      found &&
      (logs?.get(mine.replica) ?? (await this.#readLogs([mine.replica])).get(mine.replica));
    // The node is stopping: the other replicas are closed, and this one would write to a log that is closing.
    if (this.#closed) return;
    const replica: Replica = new Replica({
      host,
      schedule: () => schedule(replica),
      onBroken: (error) => onBroken(replica, error),
      group: group.id,
      id: mine.replica,
      incarnation,
      limits,
      initialConfig: birthConfig(group, mine.replica),
      contacts: group.replicas.map(({ replica }) => replica),
      quiesces: true,
      isPreferredLeader: group.replicas[0] === mine,
      isSick: (member) => {
        const node = this.nodeOf(group.id, member);
        return node !== undefined && this.#options.isSick(node);
      },
      isUrgent: group.id === CONTROLLER_GROUP,
      machine,
      state,
      quarantine: quarantined?.times ?? 0,
      skipped: this.#options.skipped.filter((entry) => entry.group === group.id),
      recovered: logged,
    });
    if (machine instanceof ControllerMachine) this.#controller = { replica, machine };
    else this.#data.set(group.id, { replica, machine });
    schedule(replica);
  }
}

/** The first configuration of a replica: the members that the group was created with. It is empty if the replica was added later. */
function birthConfig({ born }: GroupRecord, replica: ReplicaId): Config {
  const isBorn = born.some((record) => record.replica === replica);
  return { incoming: isBorn ? membersOf(born) : [], outgoing: [], learners: [], plan: 0 };
}

function membersOf(records: readonly ReplicaRecord[]): Member[] {
  return records.map(({ replica, incarnation }) => ({ id: replica, incarnation }));
}

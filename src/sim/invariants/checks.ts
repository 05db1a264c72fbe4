import type { Replica } from '../../cluster/group/index.ts';
import type { Node } from '../../cluster/node/index.ts';
import type { Entry, Message, RaftView } from '../../raft/index.ts';
import { CONTROLLER_GROUP, type GroupId } from '../../state/controller/index.ts';
import type { Chronicle } from '../chronicle.ts';
import { increment } from '../counts.ts';
import type { Machine } from '../machine.ts';
import type { SimProcess } from '../process.ts';
import { PRESENT } from '../software.ts';
import { ChangedShards } from './changed-shards.ts';
import type { CheckedWorld } from './checked-world.ts';
import { dataReplicasOf } from './inspect.ts';
import { KnownIndexes } from './known-indexes.ts';
import { Maps } from './maps.ts';
import { Ownership } from './ownership.ts';
import { QuiescenceCheck } from './quiescence-check.ts';
import { InvariantError, RaftInvariants } from './raft-invariants.ts';
import { StepDownCheck } from './step-down-check.ts';
import { Turns } from './turns.ts';

/** The interval of the more expensive checks, in milliseconds. */
const POLL_MS = 1_000;
/** The maps of this many nodes are compared with those of the controller. */
const MAPS_COMPARED_MAX = 12;
/** The default of `ReplicaLimits.uncommittedBytesMax`. */
const PROPOSED_BYTES_MAX = 32 * 1024 * 1024;
/** The maximum size of one command, and of the JSON of one item, in bytes. */
const COMMAND_BYTES_MAX = 3 * 1024 * 1024;
/** The maximum size of the uncommitted entries of any replica, in bytes. */
const UNCOMMITTED_BYTES_MAX = PROPOSED_BYTES_MAX + COMMAND_BYTES_MAX;
/** The size of the entries that begin a term or change the members, which are not proposals, in bytes. */
const OWN_ENTRIES_BYTES_MAX = 4 * 1024;

export interface CheckOptions {
  /** See `ReplicaLimits`. */
  readonly uncommittedBytesMax: number | undefined;
  /** See `WorldOptions`. */
  readonly isStrict: boolean;
}

/**
 * Checks a world while it runs. Every `World` has an instance.
 *
 * - After each event: Raft's promises in every group (R1, R2, G2), and the limits for uncommitted entries (R5) and for a turn (E9).
 * - Every second: replicas that have applied the same entries have the same state (S3), sleeping replicas wake up (G19),
 *   deposed leaders step down (G8), no host has two voters of a group (C14), and nodes have the maps that the controller made (C17).
 * - When entries are applied: each shard belongs to one group (C2) and knows its indexes (K4), and the controller's maps
 *   are valid (C5, C6, G15).
 */
export class Checks {
  /** See `Turns`. A scenario that knows the size of its items sets a tighter bound. */
  itemBytes = () => COMMAND_BYTES_MAX;
  readonly #isStrict: boolean;
  readonly #world: CheckedWorld;
  readonly #uncommittedBytesMax: number;
  readonly #groups = new Map<number, RaftInvariants>();
  /** The digest by group and index, and the node on which it was first seen. */
  readonly #digests = new Map<string, { readonly digest: string; readonly name: string }>();
  /** The digests that were compared already. */
  readonly #compared = new WeakSet<object>();
  readonly #sleepers: QuiescenceCheck;
  readonly #turns: Turns;
  readonly #deposed: StepDownCheck;
  readonly #chronicle: Chronicle;
  readonly #owners = new WeakMap<SimProcess, Machine | undefined>();
  readonly #heard = new Map<Machine, { notices: number; exits: number }>();
  /** The number of Raft messages that were sent, by type. Refusals are counted separately. */
  readonly messages = new Map<string, number>();
  /** The replicas to which something happened in this event, each once. There is rarely more than one. */
  #touched: Replica[] | undefined;
  #ownership = new Ownership();
  #knownIndexes = new KnownIndexes();
  #changedShards = new ChangedShards();
  #maps = new Maps();
  /** An error that was found within a process of the world. It ends the run, even if the process caught it or ended. */
  #broken: unknown;
  #pollAt = 0;
  #isOver = false;
  #wasReset = false;
  /** After a reset, the owners of the shards are unknown until every group has a leader. */
  #knowsOwners = true;

  constructor(
    world: CheckedWorld,
    chronicle: Chronicle,
    { uncommittedBytesMax = PROPOSED_BYTES_MAX, isStrict }: CheckOptions,
  ) {
    this.#isStrict = isStrict;
    this.#world = world;
    this.#uncommittedBytesMax = uncommittedBytesMax;
    this.#sleepers = new QuiescenceCheck(world);
    this.#turns = new Turns(world, () => this.itemBytes());
    this.#deposed = new StepDownCheck(world, (group) => this.#group(group).term);
    this.#chronicle = chronicle;
    world.time.observe((owner) => {
      try {
        this.#onEvent(owner);
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  /** The error of the first check that failed, if any has. */
  get violation(): unknown {
    return this.#broken;
  }

  get renewals(): number {
    return this.#maps.renewals;
  }

  get elections(): number {
    return this.#sum(({ elections }) => elections);
  }

  get conflicts(): number {
    return this.#sum(({ conflicts }) => conflicts);
  }

  /** How often shards moved to another group, were split and were merged. */
  get resharding(): Pick<Ownership, 'moves' | 'splits' | 'merges'> {
    return this.#ownership;
  }

  /** The number of entries that were committed in all groups. */
  get committed(): number {
    return this.#sum(({ commit }) => commit);
  }

  /** Ends the checks, for a scenario that breaks their assumptions, such as the permanent loss of a majority. Notices are still recorded. */
  end(): void {
    this.#isOver = true;
  }

  /** Forgets the history of the cluster. A scenario calls this when it has rolled back or wiped all disks, before any node starts again. */
  reset(): void {
    for (const machine of this.#world.machines) {
      if (machine.isRunning)
        throw new Error(`the checks cannot be reset while ${machine.name} runs`);
      machine.isRolledBack = false;
    }
    this.#groups.clear();
    this.#digests.clear();
    this.#touched = undefined;
    this.#ownership = new Ownership();
    this.#knownIndexes = new KnownIndexes();
    this.#maps = new Maps();
    this.#wasReset = true;
    this.#knowsOwners = false;
  }

  #onEvent(owner: SimProcess | undefined): void {
    const { machines, time } = this.#world;
    if (this.#isOver) {
      this.#touched = undefined;
      for (const machine of machines) this.#listen(machine);
      return;
    }
    const actor = owner && this.#machineOf(owner);
    if (owner) this.#turns.onEvent(owner, actor);
    if (actor) this.#onMachine(actor);
    if (this.#broken !== undefined) throw this.#broken;
    if (time.now < this.#pollAt) return;
    this.#pollAt = time.now + POLL_MS;
    for (const machine of machines) this.#inspect(machine);
    for (const { node, runs, isRolledBack } of machines.slice(0, MAPS_COMPARED_MAX))
      if (node && runs === PRESENT && !isRolledBack) this.#maps.compare(node.map);
    this.#sleepers.look();
    this.#deposed.look();
    if (!this.#knowsOwners && this.#world.isReady) this.#learnOwners();
  }

  /** The machine of the world on which the process runs. The processes of clients have none. */
  #machineOf(process: SimProcess): Machine | undefined {
    const machine = this.#owners.getOrInsertComputed(process, () =>
      this.#world.machines.find((one) => one.process === process),
    );
    return machine?.process === process ? machine : undefined;
  }

  #learnOwners(): void {
    const leaders = dataReplicasOf(this.#world).filter(({ replica }) => replica.isCurrent);
    this.#ownership.resume(leaders.map(({ replica, machine }) => [replica.group, machine]));
    this.#knowsOwners = true;
    this.#changedShards = new ChangedShards();
  }

  #onMachine(machine: Machine): void {
    const { created, starts } = machine;
    this.#listen(machine);
    if (machine.isRolledBack) {
      this.#touched = undefined;
      return;
    }
    if (created && !created.watcher) {
      created.watcher = {
        onMessage: (group, message) => {
          this.#countMessage(message);
          this.#within(() => this.#checkMessage(created, group, message));
        },
        onReplica: (replica) => {
          if (!this.#touched) this.#touched = [replica];
          else if (!this.#touched.includes(replica)) this.#touched.push(replica);
        },
        onApplied: ({ group }) => this.#within(() => this.#inspectApplied(created, group)),
      };
    }
    const touched = this.#touched;
    if (!touched) return;
    this.#touched = undefined;
    for (const replica of touched) this.#check(replica, starts);
  }

  /** Runs a check that a node has called. The error is kept, and it is thrown so that the node does not continue. */
  #within(check: () => void): void {
    try {
      if (!this.#isOver) check();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#broken ??= error;
    if (this.#isStrict) throw error;
    this.end();
  }

  #checkMessage(node: Node, group: GroupId, message: Message): void {
    this.#group(group).sent(message);
    const replica = node.replicas.get(group);
    if (replica) checkPromise(replica, message);
  }

  #inspectApplied({ replicas }: Node, group: GroupId): void {
    const { controller } = replicas;
    if (group === CONTROLLER_GROUP && controller) this.#maps.look(controller.machine.map);
    const held = replicas.data(group);
    if (!held) return;
    const changed = this.#changedShards.shardsOf(held.machine);
    const view = { shards: () => changed };
    if (this.#knowsOwners) this.#ownership.look(group, view);
    this.#knownIndexes.look(view);
  }

  #countMessage(message: Message): void {
    const what = isRefusal(message) ? `${message.type}, refusing` : message.type;
    increment(this.messages, what);
  }

  /** Checks all replicas of a machine, whether or not anything happened to them. */
  #inspect({ name, created, starts, isRolledBack }: Machine): void {
    if (!created || isRolledBack) return;
    for (const replica of created.replicas.all()) {
      this.#check(replica, starts);
      checkVotersApart(this.#world, created, replica);
      const { uncommittedBytes } = replica.raft;
      if (uncommittedBytes > UNCOMMITTED_BYTES_MAX) {
        throw new InvariantError(`[R5] ${name}: ${uncommittedBytes} bytes are uncommitted`);
      }
    }
    for (const { replica, machine } of created.replicas.allData()) {
      for (const one of machine.digests) {
        if (this.#compared.has(one)) continue;
        this.#compared.add(one);
        this.#compare(replica.group, one.index, one.digest, name);
      }
    }
  }

  #check(replica: Replica, starts: number): void {
    if (replica.isClosed) return;
    const { group, raft } = replica;
    this.#group(group).check(raft, starts);
    checkUncommitted(group, raft, this.#uncommittedBytesMax);
    checkDurable(replica);
  }

  /** Adds the notices of a node and the exits of its processes to the chronicle. */
  #listen(machine: Machine): void {
    const { name, notices, exits } = machine;
    const heard = this.#heard.getOrInsertComputed(machine, () => ({ notices: 0, exits: 0 }));
    for (; heard.notices < notices.length; heard.notices++) {
      this.#chronicle.tell(`${name}: ${notices[heard.notices]}`);
    }
    for (; heard.exits < exits.length; heard.exits++) {
      this.#chronicle.tell(`${name} ends by itself: ${exits[heard.exits]?.reason}`);
    }
  }

  #compare(group: number, index: number, digest: string, name: string): void {
    const key = `${group}/${index}`;
    const known = this.#digests.get(key);
    if (!known) {
      this.#digests.set(key, { digest, name });
    } else if (known.digest !== digest) {
      throw new InvariantError(
        `[S3] group ${group} at entry ${index}: ${known.name} has the digest ${known.digest}, ${name} ${digest}`,
      );
    }
  }

  #group(group: number): RaftInvariants {
    let invariants = this.#groups.get(group);
    if (!invariants) {
      invariants = new RaftInvariants(`group ${group}`, (what) => this.#chronicle.tell(what));
      invariants.hasUnseenPast = this.#wasReset;
      this.#groups.set(group, invariants);
    }
    return invariants;
  }

  #sum(of: (invariants: RaftInvariants) => number): number {
    return this.#groups.values().reduce((sum, invariants) => sum + of(invariants), 0);
  }
}

function isRefusal(message: Message): boolean {
  switch (message.type) {
    case 'append-response':
    case 'read-index-response':
      return message.rejected;
    case 'vote-response':
    case 'pre-vote-response':
      return !message.granted;
    default:
      return false;
  }
}

/**
 * Checks that a leader limits its uncommitted entries. A single proposal may have any size if nothing else is uncommitted (R5,
 * G17).
 */
export function checkUncommitted(group: GroupId, raft: RaftView, bytesMax: number): void {
  const { id, role, term, commit, lastIndex, uncommittedBytes } = raft;
  if (role !== 'leader' || uncommittedBytes <= bytesMax + OWN_ENTRIES_BYTES_MAX) return;
  const isTaken = (entry: Entry) => entry.kind === 'normal' && entry.term === term;
  const taken = raft.entriesBetween(commit + 1, lastIndex + 1).filter(isTaken).length;
  if (taken <= 1) return;
  throw new InvariantError(
    `[R5] group ${group}: ${uncommittedBytes} bytes are uncommitted on the leader ${id}, ${taken} of its own entries, of ${bytesMax}`,
  );
}

/** Checks that the entry which Raft counts as durable is in the log on disk or in the durable state (R1, L5). */
function checkDurable(replica: Replica): void {
  const { group, id, raft, state } = replica;
  const { durableIndex } = raft;
  if (durableIndex <= state.durableIndex || durableIndex <= raft.storedIndex) return;
  const term = raft.termAt(durableIndex);
  const logged = replica.loggedTermAt(durableIndex);
  if (logged === term) return;
  throw new InvariantError(
    `[L5] group ${group}: replica ${id} counts entry ${durableIndex} of term ${term} as durable, and the log has term ${logged} there`,
  );
}

/** Checks that everything a message promises is on the disk before it is sent, since the receiver relies on it (R1). */
function checkPromise(replica: Replica, message: Message): void {
  const { type, from, to, term } = message;
  const isVote = type === 'vote-response' && message.granted;
  const isCandidacy = type === 'vote-request';
  const isAcknowledgement =
    type === 'append-response' && !message.rejected && message.quarantine === 0;
  if (!(isVote || isCandidacy || isAcknowledgement)) return;
  const logged = replica.loggedHardState ?? { term: 0, vote: 0 };
  // The replica has entered a newer term meanwhile, which was written after the promise.
  if (logged.term > term) return;
  const { group, state } = replica;
  const isKept = isAcknowledgement
    ? message.index <= state.durableIndex || replica.loggedTermAt(message.index) !== undefined
    : logged.term === term && logged.vote === (isVote ? to : from);
  if (isKept) return;
  throw new InvariantError(
    `[R1] group ${group}: the ${type} of replica ${from} in term ${term} leaves, and the log has term ${logged.term} and vote ${logged.vote}`,
  );
}

/** Checks that no host has two of the voters by which a replica goes, neither before nor after a change of its members (C14). */
function checkVotersApart(world: CheckedWorld, { replicas }: Node, { group, raft }: Replica): void {
  for (const voters of [raft.config.incoming, raft.config.outgoing]) {
    const nodes = voters.flatMap(({ id }) => replicas.nodeOf(group, id) ?? []);
    const hosts = nodes.map((name) => world.machine(name).first);
    if (new Set(hosts).size === new Set(nodes).size) continue;
    throw new InvariantError(`[C14] group ${group} has the voters ${nodes.join(', ')}`);
  }
}

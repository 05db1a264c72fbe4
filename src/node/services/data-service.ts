import { budgetsOf } from '../../budgets/index.ts';
import { readU32 } from '../../bytes/index.ts';
import type { GroupId, NodeName, ShardId } from '../../controller/index.ts';
import type { Replica } from '../../group/index.ts';
import { type Buggify, type Clock, NEVER } from '../../ports/index.ts';
import {
  type AppliedState,
  applicable,
  encodeShardPart,
  type GroupReply,
  type GroupRequest,
  isSamePlace,
  START,
  type WantedItems,
} from '../../store/index.ts';
import type { DiskRoom } from '../hosting/disk-room.ts';
import type { DataReplica, Replicas } from '../hosting/replicas.ts';
import { Backlogs } from './backlogs.ts';
import { CapacityMeter } from './capacity-meter.ts';
import { LockQueues } from './lock-queues.ts';
import { Proposer } from './proposer.ts';
import { ReadQueue } from './read-queue.ts';
import { ShardRates } from './shard-rates.ts';

/** The delay of a slice when a simulation makes it late, in milliseconds. */
const LATE_MS = 400;

/** How long a replica that was just opened looks for its leader before it answers reads that need not be consistent, in milliseconds. */
const ALONE_MS = 1_000;

/** The work after which reads of single items pause, and that after which slices of longer reads do, in the units of `Work`. */
const ITEM_UNITS = 1_000;
const SLICE_UNITS = 400;

/** The reads of moves and splits take turns with those of tables as if they were one more table. */
const BACKGROUND = -1;

/** The part of `Replicas` that is needed here. */
export type HeldGroups = Pick<Replicas, 'data' | 'allData' | 'nodeOf'>;

/** Answers the requests of routers to the data groups on this node. */
export class DataService {
  readonly rates: ShardRates;
  readonly locks: LockQueues;
  readonly #replicas: HeldGroups;
  readonly #clock: Clock;
  readonly #buggify: Buggify;
  /** Single items do not wait for the slices of longer reads (B5). */
  readonly #items: ReadQueue;
  readonly #slices: ReadQueue;
  readonly #proposer: Proposer;
  readonly #meter = new CapacityMeter();
  /** The reads that are answered at the end of this turn. */
  #waiting: (() => void)[] = [];
  /**
   * True for a replica that has caught up with its leader since it was opened. Otherwise the time of the first read that it could not
   * confirm.
   */
  readonly #caughtUp = new WeakMap<Replica, true | number>();
  /**
   * The copies of shards of which this node has sent the last part. If the receiver begins such a copy again, its items did not agree with
   * the shard's counts. The replica here may lack something, so it hands over the leadership, and another replica makes the next copy.
   */
  readonly #copied = new Set<string>();

  constructor(
    replicas: HeldGroups,
    clock: Clock,
    buggify: Buggify = NEVER,
    room?: Pick<DiskRoom, 'fullNode' | 'spareBytes'>,
    budgets = budgetsOf(),
  ) {
    this.#replicas = replicas;
    this.#clock = clock;
    this.#buggify = buggify;
    this.#items = new ReadQueue(clock, ITEM_UNITS);
    this.#slices = new ReadQueue(clock, SLICE_UNITS);
    this.#proposer = new Proposer({
      clock,
      backlogs: new Backlogs({
        replicas: () => replicas.allData(),
        spareBytes: () => room?.spareBytes ?? Number.POSITIVE_INFINITY,
        outboxBytes: budgets.indexOutbox,
        responseBytes: budgets.responses,
        buggify,
      }),
      waitingBytes: budgets.waitingWrites,
      fullNode: (group) => room?.fullNode(group),
      notLeader: (replica) => this.#notLeader(replica),
    });
    this.locks = new LockQueues(clock, buggify, this.#proposer, budgets.lockQueue);
    this.rates = new ShardRates(clock.monotonic());
  }

  /** `reply` is called exactly once, now or later. */
  handle(request: GroupRequest, reply: (reply: GroupReply) => void): void {
    const held = this.#replicas.data(request.group);
    if (!held) {
      reply({ kind: 'not-leader', leader: '' });
      return;
    }
    switch (request.kind) {
      case 'propose':
        this.propose(held, request.command, reply);
        break;
      case 'read': {
        const { shard, epoch, key } = request;
        this.rates.countRead(request.group, shard);
        const { machine, replica } = held;
        const read = () => {
          if (replica.isClosed) return reply(this.#notLeader(replica));
          const found = machine.read(shard, epoch, key, replica.state);
          reply(found ? { kind: 'item', item: found.item } : { kind: 'wrong-shard' });
        };
        this.#whenSettled(held, request, request.consistent, reply, () =>
          this.#items.run(tableIn(key), replica.state.work, read),
        );
        break;
      }
      case 'items': {
        const { keys, withItems } = request;
        const { machine, replica } = held;
        const reader = { step: (state: AppliedState) => machine.versions(keys, withItems, state) };
        this.#whenSettled(held, request, true, reply, () => {
          this.#inSlices(tableIn(keys[0]), replica, reader, (versions) => {
            if (versions === 'closed') reply({ kind: 'unknown' });
            else reply(versions ? { kind: 'items', versions } : { kind: 'wrong-shard' });
          });
        });
        break;
      }
      case 'page':
        this.rates.countRead(request.group, request.query.shard);
        this.#whenSettled(held, request.query, request.consistent, reply, () => {
          const page = held.machine.page(request.query);
          this.#inSlices(tableIn(request.query.operation.from), held.replica, page, (outcome) => {
            if (outcome === 'closed') reply({ kind: 'unknown' });
            else if (outcome === 'wrong-shard') reply({ kind: 'wrong-shard' });
            else reply({ kind: 'page', page: outcome });
          });
        });
        break;
      case 'part':
        this.#slices.run(BACKGROUND, held.replica.state.work, () =>
          reply(this.#part(held, request)),
        );
        break;
      case 'changes': {
        const { shard, epoch, after, bytesMax } = request;
        const { machine, replica } = held;
        // A leader that does not know its successor may not know of the fence either, and would say that there is nothing.
        this.#whenReadable(replica, true, reply, () => {
          this.#inSlices(
            BACKGROUND,
            replica,
            machine.changesOf(shard, epoch, after, bytesMax),
            (changes) => {
              if (changes === 'closed') reply({ kind: 'unknown' });
              else reply(changes ? { kind: 'changes', changes } : { kind: 'wrong-shard' });
            },
          );
        });
        break;
      }
      case 'statistics': {
        let items = 0;
        let bytes = 0;
        for (const shard of held.machine.shards(request.table)) {
          if (shard.state !== 'serving') continue;
          items += shard.items;
          bytes += shard.bytes;
        }
        // See `DataMachine.isCounted`.
        reply({ kind: 'statistics', items: Math.max(0, items), bytes: Math.max(0, bytes) });
        break;
      }
      case 'take-units': {
        if (!held.replica.isCurrent) {
          reply(this.#notLeader(held.replica));
          return;
        }
        reply({ kind: 'units', units: this.#meter.take(request, this.#clock.monotonic()) });
        break;
      }
    }
  }

  #part({ machine, replica }: DataReplica, request: GroupRequest & { kind: 'part' }): GroupReply {
    const { group, shard, epoch, cursor, bytesMax } = request;
    if (replica.isClosed || !replica.isCurrent) return this.#notLeader(replica);
    const copy = `${group} ${shard} ${epoch}`;
    if (isSamePlace(cursor, START) && this.#copied.delete(copy)) {
      replica.stepDown();
      return { kind: 'not-leader', leader: '' };
    }
    const made = machine.part(shard, epoch, cursor, bytesMax, replica.state);
    if (!made) return { kind: 'wrong-shard' };
    if (made === 'begin-anew') return { kind: made };
    this.#proposer.resharding.onStep(machine, shard, cursor);
    if (made.part.end) this.#copied.add(copy);
    return { kind: 'part', part: encodeShardPart(made.part), caughtUp: made.caughtUp };
  }

  /** Finds the hash at which a shard is to be split, one slice each turn: see `MiddleFinder`. */
  middle(group: GroupId, shard: ShardId): Promise<string | undefined> {
    const held = this.#replicas.data(group);
    const finder = held?.machine.middle(shard);
    if (!held || !finder) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const look = () =>
        this.#inSlices(BACKGROUND, held.replica, finder, (found) => {
          resolve(found === 'closed' ? undefined : found);
        });
      // The search begins outside the promise's executor, where an error would only reject the promise. An error that a damaged engine
      // throws has to end the process, wherever the engine is read.
      this.#clock.endOfTurn(look);
    });
  }

  /** Measures the load of all shards that this node leads. Must be called regularly. */
  measureRates(groups: Iterable<DataReplica>): void {
    const now = this.#clock.monotonic();
    this.rates.measure(groups, now);
    this.#meter.forgetUnused(now);
  }

  /** Proposes a command to the group. Takes over the command's bytes. */
  propose(held: DataReplica, command: Uint8Array, reply: (reply: GroupReply) => void): void {
    const { replica } = held;
    if (!replica.isLeader) {
      reply(this.#notLeader(replica));
      return;
    }
    const decoded = applicable(command, held.machine.level);
    // The command comes from a newer build, or from a mistake. `overloaded` says that nothing was done, and every build knows this answer.
    if (!decoded || this.#buggify('node: refuse a command')) {
      reply({ kind: 'overloaded', reason: 'unknown-command' });
      return;
    }
    this.locks.propose(held, command, decoded, reply);
  }

  /** The time for which the oldest change waits for a global index, in milliseconds. */
  indexLagMs(held: DataReplica): number {
    const { since } = held.machine.outbox;
    return since === undefined ? 0 : Math.max(0, this.#proposer.sessionTime(held) - since);
  }

  haveResponsesExpired(held: DataReplica): boolean {
    return held.machine.responses.haveExpired(this.#proposer.sessionTime(held));
  }

  /** Reads the state in slices, one each turn, so that other requests are served in between (E7). Ends early if the replica is closed. */
  #inSlices<T>(
    table: number,
    replica: Replica,
    reader: { step(state: AppliedState): T },
    done: (outcome: Exclude<T, 'more'> | 'closed') => void,
  ): void {
    this.#slices.run(table, replica.state.work, () => {
      const outcome = replica.isClosed ? 'closed' : reader.step(replica.state);
      if (outcome !== 'more') {
        done(outcome as Exclude<T, 'more'> | 'closed');
        return;
      }
      const next = () => this.#inSlices(table, replica, reader, done);
      if (this.#buggify('node: a slice comes late')) this.#clock.after(LATE_MS, next);
      else this.#clock.endOfTurn(next);
    });
  }

  /** Answers all reads of a turn together at its end, which costs less processor time than each after its request. */
  #readLater(read: () => void): void {
    this.#waiting.push(read);
    if (this.#waiting.length > 1) return;
    this.#clock.endOfTurn(() => {
      const waiting = this.#waiting;
      this.#waiting = [];
      for (const one of waiting) one();
    });
  }

  /** Like `#whenReadable`. A consistent read of these keys or this page also waits for the transactions that lock its items (T4). */
  #whenSettled(
    held: DataReplica,
    wanted: WantedItems,
    consistent: boolean,
    reply: (reply: GroupReply) => void,
    read: () => void,
  ): void {
    const { machine, replica } = held;
    const afterLocks = () => {
      const locks = machine.locksOn(wanted);
      if (!locks) return reply({ kind: 'wrong-shard' });
      const isLate = this.#buggify('node: a read waits long for its turn');
      this.locks.read(held, locks, reply, isLate ? () => this.#clock.after(LATE_MS, read) : read);
    };
    this.#whenReadable(replica, consistent, reply, consistent ? afterLocks : read);
  }

  #whenReadable(
    replica: Replica,
    consistent: boolean,
    reply: (reply: GroupReply) => void,
    read: () => void,
  ): void {
    if (!consistent && this.#caughtUp.get(replica) === true) {
      this.#readLater(() => {
        if (replica.isClosed) reply(this.#notLeader(replica));
        else read();
      });
      return;
    }
    replica.confirmRead((confirmed) => {
      if (confirmed) this.#caughtUp.set(replica, true);
      if (confirmed || (!consistent && this.#isLeftAlone(replica))) read();
      else reply(this.#notLeader(replica));
    });
  }

  /**
   * Whether a replica that could not confirm a read may answer it, if it need not be consistent. After a start, a replica first has to
   * apply its log, which may have writes that this node has acknowledged (D2). If it finds no leader for long, its state is the best that
   * there is.
   */
  #isLeftAlone(replica: Replica): boolean {
    const now = this.#clock.monotonic();
    const since = this.#caughtUp.get(replica) ?? now;
    if (since !== true) this.#caughtUp.set(replica, since);
    return since === true || now - since >= ALONE_MS;
  }

  /** A leader that hands over its leadership names no leader, because asking it again at once would be in vain. */
  #notLeader(replica: Replica): GroupReply {
    const leader: NodeName | undefined = replica.isLeader
      ? undefined
      : this.#replicas.nodeOf(replica.group, replica.leader);
    return { kind: 'not-leader', leader: leader ?? '' };
  }
}

function tableIn(storageKey: Uint8Array | undefined): number {
  return storageKey && storageKey.length >= 4 ? readU32(storageKey, 0) : BACKGROUND;
}

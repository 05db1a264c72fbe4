import type { BackgroundBudget } from '../../../base/budgets/index.ts';
import { readU32 } from '../../../base/bytes/index.ts';
import type { Trace } from '../../../base/monitor/index.ts';
import type { Buggify, Clock } from '../../../base/ports/index.ts';
import {
  type GroupReply,
  type Query,
  type QueryRequest,
  queryKindOf,
  type WantedItems,
} from '../../../state/store/index.ts';
import type { Replica } from '../../group/index.ts';
import type { DataReplica } from '../hosting/replicas.ts';
import { whileBlocked } from './blocked-query.ts';
import type { Reply } from './lock-queue.ts';
import type { LockQueues } from './lock-queues.ts';
import { ReadQueue } from './read-queue.ts';
import type { ShardRates } from './shard-rates.ts';

/** The delay of a slice when a simulation makes it late, in milliseconds. */
const LATE_MS = 400;

/** How long a replica that was just opened looks for its leader before it answers reads that need not be consistent, in milliseconds. */
const ALONE_MS = 1_000;

/** The work after which reads of single items pause, and that after which slices of longer reads do, in the units of `Work`. */
const ITEM_UNITS = 1_000;
const SLICE_UNITS = 400;

/** The reads of moves and splits take turns with those of tables as if they were one more table. */
const BACKGROUND = -1;

export interface QueryRunnerOptions {
  readonly clock: Clock;
  readonly buggify: Buggify;
  readonly locks: LockQueues;
  readonly rates: ShardRates;
  readonly background: Pick<BackgroundBudget, 'served'>;
  readonly notLeader: (replica: Replica) => GroupReply;
}

/** Runs the queries of `store/queries/` on the replicas of this node, each as consistently as its kind says, and in its table's turn. */
export class QueryRunner {
  readonly #options: QueryRunnerOptions;
  readonly #items: ReadQueue;
  readonly #slices: ReadQueue;
  /** The reads that are answered at the end of this turn. */
  #waiting: (() => void)[] = [];
  /**
   * True for a replica that has caught up with its leader since it was opened. Otherwise the time of the first read that it could not
   * confirm.
   */
  readonly #caughtUp = new WeakMap<Replica, true | number>();

  constructor(options: QueryRunnerOptions) {
    this.#options = options;
    this.#items = new ReadQueue(options.clock, ITEM_UNITS);
    this.#slices = new ReadQueue(options.clock, SLICE_UNITS);
  }

  /** `reply` is called exactly once, now or later. */
  handle(held: DataReplica, request: QueryRequest, reply: Reply, trace?: Trace): void {
    const { machine, replica } = held;
    const kind = queryKindOf(request);
    const consistency = kind.consistency(request);
    const wanted = kind.items?.(request);
    if (wanted) this.#options.background.served();
    if (wanted && 'shard' in wanted) this.#options.rates.countRead(request.group, wanted.shard);
    const query = kind.begin(request);
    const queue = kind.queue === 'items' ? this.#items : this.#slices;
    const table = tableOf(wanted);
    const step = () => {
      if (replica.isClosed || (consistency === 'leader' && !replica.isCurrent)) {
        return reply(this.#options.notLeader(replica));
      }
      const outcome = machine.query(query, replica.state);
      // A single item is not worth reading the clock.
      if (queue === this.#slices) trace?.endSpan('read');
      if (outcome === 'more') this.#soon(read);
      else if (outcome.kind !== 'blocked') reply(outcome);
      else whileBlocked(this.#options.clock, outcome, again, reply);
    };
    const again = () =>
      replica.isClosed || !replica.isLeader
        ? this.#options.notLeader(replica)
        : machine.query(query, replica.state);
    const run = kind.queue === 'none' ? step : () => queue.run(table, replica.state.work, step);
    const read = () => this.#whenFetched(held, query, run, wanted && reply, trace);
    const unlocked = wanted ? () => this.#afterLocks(held, wanted, reply, read, trace) : read;
    if (consistency === 'leader' || consistency === 'any') read();
    else if (consistency === 'eventual') this.#whenReadable(replica, false, reply, read, trace);
    else this.#whenReadable(replica, true, reply, unlocked, trace);
  }

  /** Runs a query of a job, one slice each turn (E7). Resolves with undefined if the replica is closed meanwhile. */
  inSlices<Result>(held: DataReplica, query: Query<Result | 'more'>): Promise<Result | undefined> {
    const { machine, replica } = held;
    return new Promise((resolve) => {
      const read = () => this.#whenFetched(held, query, run);
      const run = () =>
        this.#slices.run(BACKGROUND, replica.state.work, () => {
          const outcome = replica.isClosed ? undefined : machine.query(query, replica.state);
          if (outcome === 'more') this.#soon(read);
          else resolve(outcome);
        });
      // The query begins outside the promise's executor, where an error would only reject the promise. An error that a damaged engine
      // throws has to terminate the process, wherever the engine is read.
      this.#options.clock.endOfTurn(read);
    });
  }

  /**
   * Runs a slice when what it will read has come from the disk (E12). The slice reads the state as it is then. Only the request of a
   * client, which has a `reply`, may be refused.
   */
  #whenFetched(
    { machine, replica }: DataReplica,
    { ahead }: Query<unknown>,
    run: () => void,
    reply?: Reply,
    trace?: Trace,
  ): void {
    const { state } = replica;
    if (!ahead || replica.isClosed || !state.isCold) {
      run();
      return;
    }
    trace?.endSpan('read');
    const lists = machine.query(ahead, state)[Symbol.iterator]();
    const fetched = () => {
      trace?.endSpan('disk-read');
      next();
    };
    const next = (): void => {
      const list = replica.isClosed ? undefined : lists.next();
      if (!list || list.done) {
        run();
        return;
      }
      const outcome = state.prefetch(list.value, reply ? 'request' : 'job', fetched);
      if (outcome === 'ready') next();
      else if (outcome === 'refused') reply?.({ kind: 'overloaded', reason: 'disk-reads' });
    };
    next();
  }

  #soon(slice: () => void): void {
    if (this.#options.buggify('node: a slice comes late'))
      this.#options.clock.after(LATE_MS, slice);
    else this.#options.clock.endOfTurn(slice);
  }

  /** Answers all reads of a turn together at its end, which costs less processor time than each after its request. */
  #readLater(read: () => void): void {
    this.#waiting.push(read);
    if (this.#waiting.length > 1) return;
    this.#options.clock.endOfTurn(() => {
      const waiting = this.#waiting;
      this.#waiting = [];
      for (const one of waiting) one();
    });
  }

  /** A consistent read waits for the transactions that lock its items (T4). */
  #afterLocks(
    held: DataReplica,
    wanted: WantedItems,
    reply: Reply,
    read: () => void,
    trace: Trace | undefined,
  ): void {
    const locks = held.machine.locksOn(wanted);
    if (!locks) {
      reply({ kind: 'wrong-shard' });
      return;
    }
    const isLate = this.#options.buggify('node: a read waits long for its turn');
    const goOn = isLate ? () => this.#options.clock.after(LATE_MS, read) : read;
    if (locks.length === 0) goOn();
    else this.#options.locks.queueOf(held).read(locks, goOn, reply, trace);
  }

  #whenReadable(
    replica: Replica,
    consistent: boolean,
    reply: Reply,
    read: () => void,
    trace: Trace | undefined,
  ): void {
    if (!consistent && this.#caughtUp.get(replica) === true) {
      this.#readLater(read);
      return;
    }
    replica.confirmRead((confirmed) => {
      trace?.endSpan('confirmation');
      if (confirmed) this.#caughtUp.set(replica, true);
      if (confirmed || (!consistent && this.#isLeftAlone(replica))) read();
      else reply(this.#options.notLeader(replica));
    });
  }

  /**
   * Whether a replica that could not confirm a read may answer it, if it need not be consistent. After a start, a replica first has to
   * apply its log, which may have writes that this node has acknowledged (D2). If it finds no leader for long, its state is the best that
   * there is.
   */
  #isLeftAlone(replica: Replica): boolean {
    if (replica.isReplaying) return false;
    const now = this.#options.clock.monotonic();
    const since = this.#caughtUp.get(replica) ?? now;
    if (since !== true) this.#caughtUp.set(replica, since);
    return since === true || now - since >= ALONE_MS;
  }
}

function tableOf(wanted: WantedItems | undefined): number {
  if (!wanted) return BACKGROUND;
  if ('table' in wanted) return wanted.table;
  const key =
    'key' in wanted ? wanted.key : 'keys' in wanted ? wanted.keys[0] : wanted.operation.from;
  return key && key.length >= 4 ? readU32(key, 0) : BACKGROUND;
}

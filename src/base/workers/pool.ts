import { invariant } from '../invariant/index.ts';
import type { Clock, Timer, Worker, WorkerPriority, Workers } from '../ports/index.ts';
import { type Caller, Endpoint, invoke, type Methods } from './endpoint.ts';
import {
  type FromWorker,
  type Routine,
  type RoutineTable,
  serveRoutines,
  type ToWorker,
} from './serve.ts';

/** The workers are looked at this often while there are any. Time counts in these steps, so that a pause of the node is not held against them. */
const CHECK_MS = 250;
/** A worker without a session ends after this long. One that is waited for is given up if it sends nothing for the second time. */
const IDLE_MS = 20_000;
const SILENT_MS = 60_000;
/** A worker of the lowest priority may be this far behind the minimum rate at first. Work above that rate earns it more, up to a limit. */
const CREDIT_MS = { first: 2_000, max: 10_000 };
/** For this long after workers have starved, sessions begin at the usual priority. After a worker could not start, they run on the event loop. */
const PROBATION_MS = 120_000;

/** The session has ended with its worker. Its task can begin again from its last checkpoint. */
export class WorkerLostError extends Error {
  override readonly name = 'WorkerLostError';
  /** Nothing has failed, and the next session gets a higher priority. */
  readonly hasStarved: boolean;

  constructor(message: string, hasStarved = false) {
    super(message);
    this.hasStarved = hasStarved;
  }
}

export interface Session<Of extends Methods<Of>> extends Caller<Of> {
  /** Must be called with the size of the work that is done. It earns the worker credit against the minimum rate. */
  progressed(bytes: number): void;
  /** Must be called once. Resolves when no call of the routine is being served any more. */
  close(): Promise<void>;
}

export interface PoolOptions<Tools> {
  readonly clock: Clock;
  /** Without them, all routines run on the event loop. */
  readonly workers: Workers | undefined;
  /** There is always room for one worker of each priority. */
  readonly workersMax: number;
  readonly priority: WorkerPriority;
  readonly table: RoutineTable<Tools>;
  /** The tools of the routines that run on the event loop. */
  readonly tools: Tools;
  /** The rate that background work must keep, in bytes per second. */
  readonly minimumRate: () => number;
}

/** A worker or the event loop, as the executor of sessions. */
interface Executor {
  readonly send: (message: ToWorker) => void;
  readonly sessions: Map<number, Pick<Endpoint<object>, 'isWaiting' | 'receive' | 'close'>>;
  /** For how much longer it may be waited for without progress. */
  creditMs: number;
}

interface PooledWorker extends Executor {
  readonly worker: Worker;
  readonly priority: WorkerPriority;
  isReady: boolean;
  idleMs: number;
  silentMs: number;
}

/**
 * The workers of a node. They start on demand, and each can have many sessions. A process without privileges cannot raise a priority that
 * it has lowered. Workers that starve are therefore replaced, and their sessions fail (Q2).
 */
export class WorkerPool<Tools> {
  readonly #options: PoolOptions<Tools>;
  readonly #workers = new Set<PooledWorker>();
  #loop: Executor | undefined;
  #sessions = 0;
  #starvedAt = Number.NEGATIVE_INFINITY;
  #unableAt = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(options: PoolOptions<Tools>) {
    this.#options = options;
  }

  /** `bytes` is about the size of the whole work to which the session belongs. Work that is not worth a worker runs on the event loop. */
  open<Input, Calls extends Methods<Calls>, Of extends Methods<Of>>(
    routine: Routine<Input, Calls, Tools, Of>,
    input: Input,
    calls: Calls,
    bytes: number,
  ): Session<Of> {
    const { routines, errors } = this.#options.table;
    const position = routines.indexOf(routine);
    invariant(position >= 0, 'a routine is not in the table');
    const executor = this.#executorFor(bytes);
    const { send, sessions } = executor;
    const session = ++this.#sessions;
    const serve = async (method: string, parameters: readonly unknown[]) =>
      invoke(calls, method, parameters);
    const endpoint = new Endpoint<Of>({ session, errors, send, serve });
    sessions.set(session, endpoint);
    send({ kind: 'open', session, routine: position, input });
    return {
      call: (method, ...parameters) => endpoint.call(method, ...parameters),
      progressed: (done) => {
        const earnedMs = (1000 * done) / this.#options.minimumRate();
        executor.creditMs = Math.min(executor.creditMs + earnedMs, CREDIT_MS.max);
      },
      close: () => {
        if (sessions.delete(session)) send({ kind: 'close', session });
        return endpoint.close();
      },
    };
  }

  /** Ends all workers, and fails their sessions with the error. None starts afterwards. */
  close(error: Error): void {
    for (const pooled of this.#workers) this.#end(pooled, error);
    this.#unableAt = Number.POSITIVE_INFINITY;
  }

  #executorFor(bytes: number): Executor {
    const { clock, workers, workersMax } = this.#options;
    const now = clock.monotonic();
    if (!workers || bytes < workers.worthBytes || now - this.#unableAt < PROBATION_MS) {
      this.#loop ??= this.#openLoop();
      return this.#loop;
    }
    const priority = now - this.#starvedAt < PROBATION_MS ? 'usual' : this.#options.priority;
    const [least] = [...this.#workers]
      .filter((pooled) => pooled.priority === priority)
      .sort((a, b) => a.sessions.size - b.sessions.size);
    const isFull = this.#workers.size >= workersMax;
    return least && (isFull || least.sessions.size === 0) ? least : this.#start(workers, priority);
  }

  #openLoop(): Executor {
    const { table, tools } = this.#options;
    const sessions: Executor['sessions'] = new Map();
    const send = serveRoutines(table, tools, (message) => deliver(sessions, message));
    return { send, sessions, creditMs: 0 };
  }

  #start(workers: Workers, priority: WorkerPriority): PooledWorker {
    const { clock } = this.#options;
    const worker = workers.start(priority, {
      onMessage: (message) => {
        pooled.isReady = true;
        pooled.silentMs = 0;
        deliver(pooled.sessions, message);
      },
      onExit: (reason) => {
        if (!pooled.isReady) this.#unableAt = clock.monotonic();
        const what = pooled.isReady ? 'has died' : 'could not start';
        this.#end(pooled, new WorkerLostError(`a worker ${what}: ${reason}`));
      },
    });
    const pooled: PooledWorker = {
      worker,
      priority,
      send: (message) => worker.send(message),
      sessions: new Map(),
      creditMs: CREDIT_MS.first,
      isReady: false,
      idleMs: 0,
      silentMs: 0,
    };
    this.#workers.add(pooled);
    this.#timer ??= clock.after(CHECK_MS, () => this.#check());
    return pooled;
  }

  #check(): void {
    const { clock } = this.#options;
    this.#timer = clock.after(CHECK_MS, () => this.#check());
    for (const pooled of this.#workers) {
      const { sessions, priority } = pooled;
      pooled.idleMs = sessions.size === 0 ? pooled.idleMs + CHECK_MS : 0;
      if (sessions.size === 0) pooled.creditMs = Math.max(pooled.creditMs, CREDIT_MS.first);
      if ([...sessions.values()].some(({ isWaiting }) => isWaiting)) {
        pooled.silentMs += CHECK_MS;
        pooled.creditMs -= CHECK_MS;
      }
      const isSilent = pooled.silentMs >= SILENT_MS;
      if (pooled.idleMs >= IDLE_MS) this.#end(pooled);
      else if (priority === 'lowest' && (pooled.creditMs <= 0 || isSilent)) {
        this.#starvedAt = clock.monotonic();
        this.#end(pooled, new WorkerLostError('a worker has got too little processor time', true));
      } else if (isSilent)
        this.#end(pooled, new WorkerLostError(`a worker was silent for ${SILENT_MS / 1000} s`));
    }
  }

  #end(pooled: PooledWorker, error?: Error): void {
    pooled.worker.kill();
    for (const endpoint of pooled.sessions.values()) void endpoint.close(error);
    pooled.sessions.clear();
    this.#workers.delete(pooled);
    if (this.#workers.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}

function deliver(sessions: Executor['sessions'], received: unknown): void {
  const message = received as FromWorker;
  if (message.kind !== 'ready') sessions.get(message.session)?.receive(message);
}

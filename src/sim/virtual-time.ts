import type { Timer } from '../base/ports/index.ts';
import { EventQueue } from './event-queue.ts';
import {
  type EventKind,
  SimEvent,
  SimProcess,
  type SimProcessOptions,
  type Timeline,
  WALL_ORIGIN,
} from './process.ts';
import { Trace } from './trace.ts';

/** The functions that plain JavaScript does not have and the environment must provide. */
export interface Host {
  /** Calls back soon, but not from a microtask. */
  soon(callback: () => void): void;
  /**
   * Runs all microtasks that are ready, and must be called within a callback of `soon`. If it is undefined, each event needs a call
   * of `soon`, which is slower.
   */
  readonly runMicrotasks: (() => void) | undefined;
}

type Observer = (owner: SimProcess | undefined, kind: EventKind) => void;

interface Turn {
  readonly process: SimProcess;
  readonly run: () => void;
}

/** If there are more events than this at one moment, the code is in an endless loop in which no time passes. */
const EVENTS_PER_MOMENT_MAX = 50_000;

/** After this number of events, the environment gets a turn. */
const EVENTS_PER_CALL = 5_000;
/** The numbers of events in the trace. */
const TRACED_KINDS: Readonly<Record<EventKind, number>> = { timer: 1, io: 2, turn: 3 };

/**
 * The time of a whole world, which passes only from one event to the next. All microtasks run between two events, so that code with
 * promises can be simulated. Events are ordered by their time and then by the sequence in which they were scheduled.
 */
export class VirtualTime implements Timeline {
  readonly trace = new Trace();
  /** Called after each event and its microtasks, with the process of the event. An error that it throws ends the run. */
  onEvent: Observer | undefined;
  #observers: readonly Observer[] = [];
  readonly #host: Host;
  readonly #queue = new EventQueue();
  #now = 0;
  #processes = 0;
  #sequence = 0;
  #events = 0;
  #eventsNow = 0;
  #isPassing = false;
  /** The callbacks for the ends of turns, in the order of the calls. */
  readonly #turns: Turn[] = [];
  /** The kind and process of the last event, until `onEvent` was called for it. */
  #untold: EventKind | undefined;
  #actor: SimProcess | undefined;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Milliseconds since the beginning of the world. */
  get now(): number {
    return this.#now;
  }

  /** The time that a correct wall clock shows. */
  get wall(): number {
    return Math.floor(WALL_ORIGIN + this.#now);
  }

  /** The number of events so far. */
  get events(): number {
    return this.#events;
  }

  /** Calls `observer` after each call of {@link onEvent}, until the result is called. */
  observe(observer: Observer): () => void {
    this.#observers = [...this.#observers, observer];
    return () => {
      this.#observers = this.#observers.filter((other) => other !== observer);
    };
  }

  process(name: string, options: SimProcessOptions = {}): SimProcess {
    return new SimProcess(this, ++this.#processes, name, options);
  }

  /** Schedules an event of the world that belongs to no process, such as a fault or the arrival of a packet. */
  after(delayMs: number, run: () => void): Timer {
    return this.schedule('timer', delayMs, run, undefined);
  }

  /** See `SimProcess.schedule` and {@link after}. */
  schedule(
    kind: EventKind,
    delayMs: number,
    run: () => void,
    owner: SimProcess | undefined,
  ): SimEvent {
    const at = this.#now + Math.max(0, delayMs);
    const event = new SimEvent(at, this.#sequence++, kind, owner, run);
    this.#queue.push(event);
    return event;
  }

  endOfTurn(process: SimProcess, run: () => void): void {
    this.#turns.push({ process, run });
  }

  onExit(): void {
    this.#queue.hasOrphans = true;
  }

  happensTo(process: SimProcess, kind: EventKind): void {
    this.#actor = process;
    this.#untold = kind;
  }

  again(event: SimEvent, delayMs: number): void {
    event.at = this.#now + delayMs;
    event.sequence = this.#sequence++;
    this.#queue.push(event);
  }

  /** Lets time pass until `untilMs`, inclusive. */
  async run(untilMs: number): Promise<void> {
    await this.#loop(untilMs, () => false);
    this.#advance(untilMs);
  }

  /** Lets `durationMs` pass. */
  pass(durationMs: number): Promise<void> {
    return this.run(this.#now + durationMs);
  }

  /** Lets time pass until the condition is true between two events. Returns false if `limitMs` have passed before. */
  async runUntil(condition: () => boolean, limitMs: number): Promise<boolean> {
    const until = this.#now + limitMs;
    if (await this.#loop(until, condition)) return true;
    this.#advance(until);
    return condition();
  }

  /** Lets time pass until the promise settles. Rejects if `limitMs` have passed before. */
  async settle<T>(promise: Promise<T>, limitMs: number): Promise<T> {
    let settled = false;
    const done = () => {
      settled = true;
    };
    promise.then(done, done);
    if (!(await this.runUntil(() => settled, limitMs))) {
      throw new Error(`nothing came of it within ${limitMs} ms`);
    }
    return promise;
  }

  /**
   * Handles the events up to `untilMs`, with all microtasks after each. Resolves with true when the condition is true between two
   * events, and with false when there are no more events.
   */
  #loop(untilMs: number, condition: () => boolean): Promise<boolean> {
    const { runMicrotasks } = this.#host;
    if (this.#isPassing) return Promise.reject(new Error('time is passing already'));
    this.#isPassing = true;
    const passed = new Promise<boolean>((resolve, reject) => {
      const go = () => {
        try {
          for (let i = 0; i < EVENTS_PER_CALL; i++) {
            // The microtasks of the last event, and of code outside events, have run by now.
            this.#tell();
            if (this.#turns.length === 0 && condition()) return resolve(true);
            if (!this.#step(untilMs)) return resolve(false);
            if (!runMicrotasks) break;
            runMicrotasks();
          }
        } catch (error) {
          return reject(error);
        }
        this.#host.soon(go);
      };
      this.#host.soon(go);
    });
    return passed.finally(() => {
      this.#isPassing = false;
    });
  }

  #tell(): void {
    const kind = this.#untold;
    if (!kind) return;
    this.#untold = undefined;
    const actor = this.#actor;
    this.onEvent?.(actor, kind);
    for (const observer of this.#observers) observer(actor, kind);
  }

  /** Handles the next event. Returns false if there is none up to `untilMs`. */
  #step(untilMs: number): boolean {
    const event = this.#queue.first;
    // A turn ends when all events of this moment have been handled, since sockets are read before that.
    if (this.#turns.length > 0 && (event === undefined || event.at > this.#now)) {
      const { process, run } = this.#turns.shift() as Turn;
      this.#count('turn', process);
      process.runNow('turn', run);
      return true;
    }
    if (event === undefined || event.at > untilMs) return false;
    this.#queue.pop();
    if (event.isCancelled) return true;
    this.#advance(event.at);
    const { owner } = event;
    this.#count(event.kind, owner);
    if (owner === undefined) event.run();
    else owner.take(event);
    return true;
  }

  #count(kind: EventKind, process: SimProcess | undefined): void {
    this.#events++;
    if (++this.#eventsNow > EVENTS_PER_MOMENT_MAX) {
      throw new Error(
        `time stands still at ${this.#now} ms: ${kind} of ${process?.name ?? 'the world'}`,
      );
    }
    this.trace.add(this.#now, TRACED_KINDS[kind], process?.id ?? 0);
    this.#actor = process;
    this.#untold = kind;
  }

  #advance(to: number): void {
    if (to <= this.#now) return;
    this.#now = to;
    this.#eventsNow = 0;
  }
}

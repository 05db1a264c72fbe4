import type { Clock, Timer } from '../base/ports/index.ts';

/** The kind of an event. After a pause, timers run first, and then the sockets are read (libuv). */
export type EventKind = 'timer' | 'io' | 'turn';

const NOTHING = () => {};

/** An event in the future. If it is a timer, it can be cancelled. */
export class SimEvent implements Timer {
  /** The time of the event, in milliseconds of virtual time. */
  at: number;
  /** Counts up, and orders the events with the same time. */
  sequence: number;
  readonly kind: EventKind;
  /** The process that handles the event; undefined for an event of the world itself. */
  readonly owner: SimProcess | undefined;
  #run: () => void;
  isCancelled = false;
  /** For a timer: how long the clock of its process had been paused when it was set, in milliseconds. */
  suspendedMs = 0;

  constructor(
    at: number,
    sequence: number,
    kind: EventKind,
    owner: SimProcess | undefined,
    run: () => void,
  ) {
    this.at = at;
    this.sequence = sequence;
    this.kind = kind;
    this.owner = owner;
    this.#run = run;
  }

  cancel(): void {
    this.isCancelled = true;
    this.release();
  }

  /** Lets go of the callback, which will never run, and would keep a whole node in memory until its time. */
  release(): void {
    this.#run = NOTHING;
  }

  get run(): () => void {
    return this.#run;
  }
}

/** The part of the world's time that a process uses. `VirtualTime` implements it. */
export interface Timeline {
  /** Milliseconds since the beginning of the world. */
  readonly now: number;
  /** Schedules an event of a process `delayMs` from now. */
  schedule(kind: EventKind, delayMs: number, run: () => void, owner: SimProcess): SimEvent;
  /** Schedules again an event that came due during a pause, `delayMs` from now. */
  again(event: SimEvent, delayMs: number): void;
  /** Runs the callback when everything that is due at this moment was handled. */
  endOfTurn(process: SimProcess, run: () => void): void;
  /** A process has ended. */
  onExit(): void;
  /** Notes that the present event of the world is one of this process, too. */
  happensTo(process: SimProcess, kind: EventKind): void;
}

export interface SimProcessOptions {
  /** The value of `monotonic` at the start of the process, in milliseconds. */
  readonly monotonicOrigin?: number;
  /** The rate of the process's monotonic clock, on which its timers depend. 1 is correct. */
  readonly rate?: number;
  /** The error of the wall clock, in milliseconds. It may change at any time. */
  readonly wallErrorMs?: () => number;
  /** The delay with which a timer fires, in milliseconds. */
  readonly timerDelayMs?: () => number;
  /** Called with the error that ended the process, like an uncaught exception. If it is not given, the error is thrown. */
  readonly onError?: (error: unknown) => void;
}

const KIND_ORDER: Readonly<Record<EventKind, number>> = { timer: 0, io: 1, turn: 2 };
/** The first of January 2026, midnight UTC. */
export const WALL_ORIGIN = 1_767_225_600_000;

/**
 * One process of the operating system. It has a clock, and its callbacks run at once, later if it is paused, or never if it has
 * ended.
 */
export class SimProcess {
  /** Counts up over all processes of a world, from 1. */
  readonly id: number;
  readonly name: string;
  readonly clock: Clock;
  /** Called before each callback of the process. */
  onRun: (() => void) | undefined;
  /** For how long the present callback has been running, in milliseconds. By default, code takes no time. */
  busyMs: (() => number) | undefined;
  readonly #time: Timeline;
  #round = 0;
  readonly #options: SimProcessOptions;
  readonly #startedAt: number;
  /** The events that were due during a pause. */
  #held: SimEvent[] = [];
  #heldCount = 0;
  #state: 'running' | 'paused' | 'dead' = 'running';
  /** How long the monotonic clock has been paused, in milliseconds. A suspension that is in progress is not included. */
  #suspendedMs = 0;
  #suspendedAt: number | undefined;

  /** Use `VirtualTime.process` instead. */
  constructor(time: Timeline, id: number, name: string, options: SimProcessOptions) {
    this.#time = time;
    this.id = id;
    this.name = name;
    this.#options = options;
    this.#startedAt = time.now;
    const {
      monotonicOrigin = 0,
      rate = 1,
      wallErrorMs = () => 0,
      timerDelayMs = () => 0,
    } = options;
    this.clock = {
      monotonic: () => {
        const now = this.#suspendedAt ?? time.now + (this.busyMs?.() ?? 0);
        return rate * (now - this.#startedAt - this.#suspendedMs) + monotonicOrigin;
      },
      wall: () => Math.floor(WALL_ORIGIN + time.now + wallErrorMs()),
      after: (delayMs, callback) =>
        this.schedule('timer', Math.max(0, delayMs) / rate + timerDelayMs(), callback),
      // All events of a moment are handled before any turn ends, so an additional turn would have no events.
      endOfTurn: (callback) => {
        const round = this.#round + 1;
        time.endOfTurn(this, () => {
          this.#round = round;
          callback();
        });
      },
    };
  }

  /**
   * The turn of the event loop to which the last callback belongs, counted from 1 at each moment. A callback for the end of a turn that is
   * requested by another one belongs to the next turn.
   */
  get turn(): number {
    return Math.max(1, this.#round);
  }

  get isAlive(): boolean {
    return this.#state !== 'dead';
  }

  get isPaused(): boolean {
    return this.#state === 'paused';
  }

  /** Whether the machine is suspended, so that it receives nothing. */
  get isSuspended(): boolean {
    return this.#suspendedAt !== undefined;
  }

  /** Runs `callback` in this process after `delayMs`, unless it has ended by then. */
  schedule(kind: EventKind, delayMs: number, callback: () => void): Timer {
    const event = this.#time.schedule(kind, delayMs, callback, this);
    event.suspendedMs = this.#suspendedMs;
    return event;
  }

  /** Runs something in this process now, or, if it is paused, at the end of the pause. */
  runNow(kind: EventKind, run: () => void): void {
    if (this.#state === 'dead') return;
    if (this.#state === 'paused') {
      this.#hold(new SimEvent(0, 0, kind, this, run));
      return;
    }
    this.#time.happensTo(this, kind);
    this.#round = 0;
    this.onRun?.();
    try {
      run();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Pauses the process (SIGSTOP): time continues, and callbacks do not run. */
  pause(): void {
    if (this.#state === 'running') this.#state = 'paused';
  }

  /**
   * Suspends the machine, or stops it by its hypervisor. In contrast to {@link pause}, the monotonic clock stops as well, so
   * that no timer becomes due. Afterwards, the wall clock is correct again.
   */
  suspend(): void {
    if (this.#state !== 'running') return;
    this.#state = 'paused';
    this.#suspendedAt = this.#time.now;
  }

  /** Ends a pause (SIGCONT). Timers that were due run first, and then the sockets are read. */
  resume(): void {
    if (this.#state !== 'paused') return;
    if (this.#suspendedAt !== undefined) {
      this.#suspendedMs += this.#time.now - this.#suspendedAt;
      this.#suspendedAt = undefined;
    }
    this.#state = 'running';
    const held = this.#held.sort(
      (a, b) => KIND_ORDER[a.kind] - KIND_ORDER[b.kind] || a.sequence - b.sequence,
    );
    this.#held = [];
    for (const event of held) {
      // A socket has one event at a time, and all that it has received is read before the turn ends.
      if (event.kind === 'turn') this.#time.endOfTurn(this, event.run);
      else this.#again(event);
    }
  }

  /** Terminates the process (SIGKILL). */
  kill(): void {
    this.#state = 'dead';
    this.#held = [];
    this.#time.onExit();
  }

  /** Handles an event of this process that is due. Called by VirtualTime. */
  take(event: SimEvent): void {
    if (this.#state === 'paused') this.#hold(event);
    else if (this.#missingMs(event) > 0) this.#again(event);
    else this.runNow(event.kind, event.run);
  }

  /** Returns how much later a timer must run, since the monotonic clock was paused after it was set. */
  #missingMs({ kind, suspendedMs }: SimEvent): number {
    return kind === 'timer' ? this.#suspendedMs - suspendedMs : 0;
  }

  /** Schedules an event again: at once, or when the monotonic clock has reached its time. */
  #again(event: SimEvent): void {
    const delayMs = event.at + this.#missingMs(event) - this.#time.now;
    event.suspendedMs = this.#suspendedMs;
    this.#time.again(event, Math.max(0, delayMs));
  }

  #hold(event: SimEvent): void {
    event.sequence = this.#heldCount++;
    this.#held.push(event);
  }

  /** Terminates the process because of an error. */
  fail(error: unknown): void {
    if (!this.isAlive) return;
    this.kill();
    if (!this.#options.onError) throw error;
    this.#options.onError(error);
  }
}

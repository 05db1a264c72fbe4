import type { WorkCounter } from '../../storage/engine/index.ts';
import type { Machine } from '../machine.ts';
import type { SimProcess } from '../process.ts';
import type { World } from '../world.ts';

/** Every byte costs as much as one of the most expensive items, for which the window of `WriteScheduler` takes a tenth of a second. */
const MS_PER_BYTE = 50e-6;
const MS_PER_KEY = 2e-3;

/**
 * Lets the work of nodes take virtual time (`WorkCounter`). The clock of a process advances while its code reads and writes, and afterwards the
 * process handles nothing until the world has caught up with it.
 */
export class Processors {
  readonly #world: World;
  readonly #slowdown: number;
  readonly #processors = new Map<SimProcess, Processor>();

  /** `slowdown` multiplies the time that work takes. */
  constructor(world: World, slowdown = 1) {
    this.#world = world;
    this.#slowdown = slowdown;
  }

  /** Runs `action` while work takes time on all nodes. */
  async during<T>(action: () => Promise<T>): Promise<T> {
    const end = this.begin();
    try {
      return await action();
    } finally {
      end();
    }
  }

  /** Lets work take time on one machine or on all, until the result is called. */
  begin(only?: Machine): () => void {
    const charge = (process: SimProcess | undefined) => {
      if (!process || (only && only.process !== process)) return;
      (this.#processors.get(process) ?? this.#watch(process))?.charge();
    };
    for (const { process } of this.#world.machines) charge(process);
    const end = this.#world.time.observe(charge);
    return () => {
      end();
      for (const processor of this.#processors.values()) processor.close();
      this.#processors.clear();
    };
  }

  /** Lets a process whose work takes time use its processor for something else, such as HTTP. */
  spend(process: SimProcess, ms: number): void {
    const processor = this.#processors.get(process);
    if (processor) processor.otherMs += ms;
  }

  /** A node that has just joined has no replica yet, and is watched from its first one on. A process has one `Processor` at a time. */
  #watch(process: SimProcess): Processor | undefined {
    if (process.busyMs) return undefined;
    const machine = this.#world.machines.find((one) => one.process === process);
    const [replica] = machine?.node?.replicas.all() ?? [];
    // The oldest builds do not count their work.
    const work = replica?.state.work;
    if (!work) return undefined;
    const processor = new Processor(this.#world.time, process, () => this.#slowdown * msFor(work));
    this.#processors.set(process, processor);
    return processor;
  }
}

class Processor {
  otherMs = 0;
  readonly #time: World['time'];
  readonly #process: SimProcess;
  readonly #workMs: () => number;
  /** The time for the work that the process has already been paused for, in milliseconds. */
  #chargedMs: number;
  #busyUntil = 0;

  /** `workMs` returns the time for all work of the process so far. */
  constructor(time: World['time'], process: SimProcess, workMs: () => number) {
    this.#time = time;
    this.#process = process;
    this.#workMs = () => workMs() + this.otherMs;
    this.#chargedMs = workMs();
    process.busyMs = () => this.#aheadMs + this.#workMs() - this.#chargedMs;
  }

  /** The end of another fault may resume the process early. Its clock must not go back then. */
  get #aheadMs(): number {
    return Math.max(0, this.#busyUntil - this.#time.now);
  }

  /** Pauses the process for the work that it has done since the last call. */
  charge(): void {
    const process = this.#process;
    const workMs = this.#workMs();
    if (workMs === this.#chargedMs) return;
    const pauseMs = this.#aheadMs + workMs - this.#chargedMs;
    this.#busyUntil = this.#time.now + pauseMs;
    this.#chargedMs = workMs;
    if (process.isPaused) return;
    process.pause();
    this.#time.after(pauseMs, () => {
      if (!process.isSuspended) process.resume();
    });
  }

  close(): void {
    this.charge();
    this.#process.busyMs = () => this.#aheadMs;
    this.#time.after(this.#aheadMs, () => {
      this.#process.busyMs = undefined;
    });
  }
}

function msFor({ keys, bytes }: WorkCounter): number {
  return MS_PER_KEY * keys + MS_PER_BYTE * bytes;
}

import { type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import type { SimProcess, World } from '../../src/sim/index.ts';

/** What a phase of the scenario has taken. */
export interface Usage {
  readonly maps: number;
  readonly bytes: number;
  readonly chunks: number;
  readonly virtualSeconds: number;
  readonly realSeconds: number;
  /** For each node, the real time of its longest event, without the simulator's checks and the garbage collector. In ascending order. */
  readonly longestTurnsMs: readonly number[];
}

/** Only events that take this long are examined for garbage collections. */
const NOTABLE_MS = 2;

/** Counts the traffic of a world, and times the events of its processes. */
export class Meter {
  readonly #world: World;
  readonly #collections: PerformanceObserver;
  readonly #pauses: { readonly from: number; readonly to: number }[] = [];
  #turns: { readonly process: SimProcess; readonly from: number; readonly to: number }[] = [];
  #traffic = { bytes: 0, chunks: 0 };

  constructor(world: World) {
    this.#world = world;
    world.network.onArrival = ({ bytes }) => {
      this.#traffic.bytes += bytes.length;
      this.#traffic.chunks++;
    };
    this.#collections = new PerformanceObserver((list) => this.#notePauses(list.getEntries()));
    this.#collections.observe({ entryTypes: ['gc'] });
    // The checks are observers, too. They run after `onEvent`, and before this one.
    let from = performance.now();
    world.time.onEvent = (process) => {
      const to = performance.now();
      if (process && to - from > NOTABLE_MS) this.#turns.push({ process, from, to });
    };
    world.time.observe(() => {
      from = performance.now();
    });
  }

  async measure(phase: () => Promise<unknown>): Promise<Usage> {
    const world = this.#world;
    const before = {
      map: world.map?.number ?? 0,
      virtual: world.time.now,
      real: performance.now(),
    };
    this.#traffic = { bytes: 0, chunks: 0 };
    this.#turns = [];
    this.#pauses.length = 0;
    await phase();
    await new Promise((resolve) => setImmediate(resolve));
    this.#notePauses(this.#collections.takeRecords());
    return {
      maps: (world.map?.number ?? 0) - before.map,
      ...this.#traffic,
      virtualSeconds: (world.time.now - before.virtual) / 1000,
      realSeconds: (performance.now() - before.real) / 1000,
      longestTurnsMs: this.#longestTurns(),
    };
  }

  #notePauses(entries: readonly PerformanceEntry[]): void {
    for (const { startTime, duration } of entries)
      this.#pauses.push({ from: startTime, to: startTime + duration });
  }

  /** One heap holds all nodes, so that its collections say nothing about one of them. */
  #longestTurns(): number[] {
    const longest = new Map(this.#world.machines.map(({ name }) => [name, 0]));
    let at = 0;
    for (const { process, from, to } of this.#turns) {
      let ms = to - from;
      for (let pause = this.#pauses[at]; pause && pause.from < to; pause = this.#pauses[++at])
        if (pause.from >= from) ms -= pause.to - pause.from;
      const [name = ''] = process.name.split(',');
      if (ms > (longest.get(name) ?? Number.POSITIVE_INFINITY)) longest.set(name, ms);
    }
    return [...longest.values()].sort((a, b) => a - b);
  }
}

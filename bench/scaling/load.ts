/** Puts a simulated cluster under load, and measures it. */
import { SimRandom } from '../../src/sim/random.ts';
import type { SimulatedCluster, Work } from './cluster.ts';
import type { Costs } from './host.ts';

/** The clients start at random times within this span for each client of a node, so that they do not move in waves. Milliseconds. */
const START_MS = { reads: 0.06, eventual: 0.06, writes: 0.17 };
/** The requests of each client before the measurement, on average. */
const WARM_UP_REQUESTS = 2;
/** A small cluster is measured for longer, until it has answered this many. */
const REQUESTS_MIN = 15_000;

export interface Load {
  readonly work: Work;
  /** The clients of each node. Each sends its next request when it has the response to the last one. */
  readonly clients: number;
  /** The requests of each client during the measurement, on average. */
  readonly requests: number;
  readonly costs: Costs;
}

export interface Measured {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The processor time and the frames of a request, over all nodes. */
  readonly costUs: number;
  readonly frames: number;
  /** The part of the time for which the idlest node worked. */
  readonly busyLeast: number;
}

export async function measure(cluster: SimulatedCluster, load: Load): Promise<Measured> {
  const { world, hosts, keys } = cluster;
  const random = new SimRandom(1, 'clients');
  const clients = world.machines.flatMap((machine) =>
    Array.from({ length: load.clients }, () => machine),
  );
  let latencies: number[] = [];
  let isStopping = false;
  let failure: unknown;
  hosts.costs = load.costs;
  const running = clients.map(async (machine) => {
    const startMs = random.between(0, START_MS[load.work] * load.clients);
    await new Promise<void>((resolve) => world.time.after(startMs, resolve));
    while (!isStopping) {
      const began = world.time.now;
      await cluster.ask(machine, load.work, keys[random.below(keys.length)] as string);
      latencies.push(world.time.now - began);
    }
  });
  const ended = Promise.all(running).catch((error) => {
    failure = error;
  });
  const answer = async (requests: number) => {
    latencies = [];
    await world.until(() => latencies.length >= requests || failure !== undefined);
    if (failure !== undefined) throw failure;
  };
  const counters = () =>
    world.machines
      .map((machine) => hosts.of(machine))
      .map(({ busyMs, sentFrames }) => ({ busyMs, sentFrames }));

  await answer(WARM_UP_REQUESTS * clients.length);
  const [began, before] = [world.time.now, counters()];
  await answer(Math.max(REQUESTS_MIN, load.requests * clients.length));
  const [spanMs, after] = [world.time.now - began, counters()];
  const sorted = latencies.toSorted((a, b) => a - b);
  isStopping = true;
  hosts.costs = undefined;
  await world.settle(ended);

  const grown = (counter: 'busyMs' | 'sentFrames') =>
    after.map((host, i) => host[counter] - (before[i]?.[counter] ?? 0));
  const each = (values: readonly number[]) => values.reduce((a, b) => a + b) / sorted.length;
  return {
    perSecond: (1000 * sorted.length) / spanMs,
    p50Ms: sorted[Math.floor(0.5 * sorted.length)] as number,
    p99Ms: sorted[Math.floor(0.99 * sorted.length)] as number,
    costUs: 1000 * each(grown('busyMs')),
    frames: each(grown('sentFrames')),
    busyLeast: Math.min(...grown('busyMs')) / spanMs,
  };
}

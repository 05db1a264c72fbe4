import { type Fault, type Way, waysOf } from './fault-context.ts';
import { Processors } from './processors.ts';

/** The duration of these faults, in milliseconds. Queues need some time to grow. */
const SLOW_MS = [2_000, 15_000] as const;
const SLOWDOWNS = [10, 50, 250];
const BYTES_PER_SECOND = [8_000, 64_000, 1_000_000];

/** Faults in which nothing fails or stops, and the delay grows with the work. */
export const SLOWNESS = {
  /** The processor of one machine, or sometimes of all, is many times slower than usual (F48). */
  'slow-processor': ({ world, machine, random, until }) => {
    if (!machine.node || machine.process?.busyMs) return false;
    const processors = new Processors(world, random.pick(SLOWDOWNS));
    until(random.between(...SLOW_MS), processors.begin(random.once(4) ? undefined : machine));
    return true;
  },

  /** One direction between two machines, or every link of a machine, has little bandwidth (F48). */
  'slow-link': ({ world, name, other, random, until }) => {
    if (name === other) return false;
    const ways: readonly Way[] = random.once(2) ? [[name, other]] : waysOf(world, name);
    const limit = (bytesPerSecond: number | undefined) => {
      for (const [from, to] of ways) world.network.limit(from, to, bytesPerSecond);
    };
    limit(random.pick(BYTES_PER_SECOND));
    until(random.between(...SLOW_MS), () => limit(undefined));
    return true;
  },
} as const satisfies Readonly<Record<string, Fault>>;

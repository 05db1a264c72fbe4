import type { Fault } from './fault-context.ts';

/** The longest time for which a host is down, in milliseconds. It is often above `replaceAfterMs`. */
const AWAY_MS = [50, 25_000] as const;

/** Faults of worlds in which hosts have several nodes. */
export const HOST_FAULTS = {
  /** All processes of a host are killed or lose their power, and return together. */
  'kill-host': ({ world, name, random, startLater }) => {
    const names = world.hostMates(name);
    if (names.length === 1) return false;
    const isPower = random.once(2);
    const awayMs = random.between(AWAY_MS[0], AWAY_MS[1] / random.pick([1, 10]));
    for (const one of names) {
      startLater(one, awayMs);
      if (!world.machine(one).isRunning) continue;
      if (isPower) world.powerOff(one);
      else world.kill(one);
    }
    return true;
  },
} as const satisfies Readonly<Record<string, Fault>>;

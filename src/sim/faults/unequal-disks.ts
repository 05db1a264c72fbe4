import type { Fault } from './fault-context.ts';

/** For how long a disk is small, in milliseconds. Streams need that long to fill it. */
const SMALL_MS = [5_000, 30_000] as const;
/** The space that it has left, in bytes. The reserve of most worlds is up to 64 KiB. */
const SPARE_BYTES = [80 * 1024, 640 * 1024] as const;

export const UNEQUAL_DISKS = {
  /** One member has a much smaller disk than the others. Streams may use up their space on it (Y5), and items may fill it. */
  'small-disk': ({ world, machine, random, until }) => {
    if (world.machines.some(({ engine }) => Number.isFinite(engine.capacityBytes))) return false;
    const { engine } = machine;
    const spareBytes = Math.floor(random.between(...SPARE_BYTES));
    engine.capacityBytes = engine.bytes + spareBytes;
    until(random.between(...SMALL_MS), () => {
      machine.engine.capacityBytes = Number.POSITIVE_INFINITY;
    });
    return true;
  },
} as const satisfies Readonly<Record<string, Fault>>;

/**
 * The simulator: it implements the ports in virtual time and runs whole clusters on them. All code above the ports is the same as
 * in production.
 *
 * Input: a seed, and a `Host`, which can run microtasks. This is the only thing that plain JavaScript cannot do. Output: a world
 * that does the same for the same seed, event by event. `trace` proves this.
 *
 * These parts may fail: processes (killed, paused, stopped), machines (power), the network (cuts in each direction, latency, loss,
 * resets, wrong bits), and disks (loss of unsynced data, errors, no free space, reads and writes at a wrong position). Two things are
 * always true: a monotonic clock does not go back, and a stream arrives in order.
 *
 * Read virtual-time.ts first, then process.ts, machine.ts and world.ts. run/ draws a world with clients from a seed, faults/ has
 * the faults, and check/ has the checks during and after a run, which can also be used separately.
 */

export { type Backup, Machine } from './machine.ts';
export {
  MISHAP_KINDS,
  type OutsideOptions,
  type OutsideReport,
  runOutsideWorld,
} from './outside/run.ts';
export * from './public.ts';
export { runRegionWorld } from './regions/run.ts';
export type { DrawnOptions } from './run/drawn.ts';
export { PRESENT, type Software } from './software.ts';
export { SimStore } from './store/sim-store.ts';
export {
  type Ask,
  type Image,
  StreamFollower,
  type StreamRecord,
  type StreamShard,
} from './streams/follower.ts';
export { RebuiltTable } from './streams/rebuilt-table.ts';
export { World, type WorldOptions } from './world.ts';

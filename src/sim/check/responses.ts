import { dataReplicasOf } from '../invariants/inspect.ts';
import type { World } from '../world.ts';

/** A router releases its responses in a group when they have 256 KiB. The rest is for small ones, and for sessions that are not worth a sweep. */
const BYTES_PER_ROUTER = (256 + 64) * 1024;

/** The replicas that keep more responses in memory than idle routers may leave there (S1), in words. */
export function unreleasedResponses(world: World): string[] {
  return dataReplicasOf(world).flatMap(({ name, replica, machine }) => {
    const bytes = machine.responses.unreleasedBytes;
    if (bytes <= world.machines.length * BYTES_PER_ROUTER) return [];
    return `${name} keeps ${bytes} bytes of responses in group ${replica.group}`;
  });
}

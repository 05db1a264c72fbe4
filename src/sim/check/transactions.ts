import { dataReplicasOf } from '../invariants/inspect.ts';
import type { World } from '../world.ts';

/** The replicas that have locks, or outcomes that other items have yet to confirm, in words. A world at rest has none (T3). */
export function openTransactions(world: World): string[] {
  return dataReplicasOf(world).flatMap(({ name, replica, machine }) => {
    const isOpen = machine.transactions().some(({ attempt }) => attempt);
    return isOpen ? `${name}/${replica.group} has open transactions` : [];
  });
}

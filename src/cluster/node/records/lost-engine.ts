import type { Disk } from '../../../base/ports/index.ts';
import type { NodeName } from '../../../state/controller/index.ts';
import { readCluster } from './identity.ts';
import { quarantineState, readQuarantine } from './quarantine.ts';
import { firstRoster, readRoster, replicasOn } from './roster.ts';

/**
 * Puts all replicas of this node into quarantine. It is called when a damaged engine is about to be replaced by an empty one (F4). The
 * replicas have then lost what they acknowledged, and get their state from the other nodes.
 */
export async function quarantineAll(disk: Disk, self: NodeName, reason: string): Promise<void> {
  const cluster = await readCluster(disk);
  if (!cluster) return;
  // If the roster is lost, too, it may lack replicas. The next start finds these, because their logs begin after the end of the engine.
  const roster = (await readRoster(disk)) ?? firstRoster(cluster);
  for (const replica of replicasOn(roster, self)) {
    await quarantineState(disk, await readQuarantine(disk), replica, reason);
  }
}

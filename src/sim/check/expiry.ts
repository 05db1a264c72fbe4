import { recordWith } from '../../state/controller/index.ts';
import { dueEntries, dueSeconds, expiryFaults, isRetired } from '../../state/store/index.ts';
import { dataReplicasOf, inspect, inspectView, unlessDamaged } from '../invariants/inspect.ts';
import type { World } from '../world.ts';

/** A world is not at rest while an item expires within this many milliseconds. */
const SOON_MS = 60_000;

/** Describes the pending expiry work (X4). */
export function unsettledExpiry(world: World): string[] {
  const { first, last } = dueSeconds(world.time.wall + SOON_MS);
  const reasons = new Set<string>();
  for (const { node, machine, replica } of dataReplicasOf(world)) {
    for (const { table, settings, unlisted } of machine.shards()) {
      if (settings.expiry?.id !== recordWith(node.map.tables, table)?.spec.timeToLive?.id)
        reasons.add('a shard has another time to live than its table');
      if (unlisted) reasons.add('the expiry index is being backfilled');
    }
    for (const { id, table } of replica.isLeader ? machine.expiry.schedules() : []) {
      const request = { id, from: { second: first }, last, entriesMax: 1, bytesMax: 1 };
      const due = unlessDamaged(() => inspect(machine, dueEntries(request), replica.state));
      if (isRetired(id, machine.shards(table))) reasons.add('an old expiry index is left');
      else if (due && (due.entries.length > 0 || due.next)) reasons.add('items have not expired');
    }
  }
  return [...reasons];
}

/** Returns what is wrong with the expiry indexes of a world at rest, in words (X3). */
export function mislisted(world: World): string[] {
  return dataReplicasOf(world).flatMap((held) => {
    const faults = inspectView(held, expiryFaults) ?? [];
    return faults.slice(0, 3).map((fault) => `${held.name}: group ${held.replica.group}: ${fault}`);
  });
}

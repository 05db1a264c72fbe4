import type { SimRandom } from '../random.ts';
import { TABLE } from './region-clients.ts';
import type { RegionWorlds } from './region-worlds.ts';

const HOUR_MS = 3_600_000;
const CALL_MS_MAX = 60_000;

/**
 * Restarts one member with its clocks two hours ahead, and resolves with the regions that have then lost an item with an hour to live (U10).
 * This ends a world, since `WriteLedger` cannot decide the conflicts of such a region.
 */
export async function expiredEarly(
  regions: RegionWorlds,
  members: readonly string[],
  random: SimRandom,
): Promise<string[]> {
  if (members.length < 2) return [];
  const { time } = regions;
  const call = (region: string, operation: string, input: object) =>
    time.settle(
      regions.call<{ Item?: object }>(region, operation, { TableName: TABLE, ...input }),
      CALL_MS_MAX,
    );
  const Key = { pk: { S: 'lease' } };
  const Item = { ...Key, due: { N: `${Math.floor((time.wall + HOUR_MS) / 1000)}` } };
  for (const region of members)
    if ((await call(region, 'PutItem', { Item })).error)
      return [`${region} takes no write at rest`];
  await time.pass(500);
  const standby = random.pick(members);
  const world = regions.world(standby);
  if (random.once(2)) regions.isolate(standby);
  for (const machine of world.machines) {
    machine.kill();
    machine.wallErrorMs += 2 * HOUR_MS;
  }
  await world.start();
  await time.pass(random.between(0, 5_000));
  regions.heal();
  await time.pass(4_000);
  const faults: string[] = [];
  for (const region of members) {
    const { error, body } = await call(region, 'GetItem', { Key, ConsistentRead: true });
    if (!body.Item)
      faults.push(
        `[U10] with the clock of ${standby} ahead, ${region} has ${error ?? 'lost a live item'}`,
      );
  }
  return faults;
}

import { PUBLISH, SERVERS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { ItemTable } from './items/item-table.ts';
import { Items } from './items/items.ts';
import { loopOn } from './load/loops.ts';
import { itemOf } from './shapes.ts';
import { Cluster } from './systems/cluster.ts';

const NODES = 5;
const DEFAULTS = { keys: 10_000, connections: 66, ...TURNS, ...PUBLISH, ...SERVERS };

export const replicas: Scenario<typeof DEFAULTS> = {
  about:
    'What [five replicas](#what-features-cost) cost. Two clusters of five nodes get puts of orders in turn.',
  defaults: DEFAULTS,
  tiny: ['--keys 200 --seconds 1 --rounds 1 --warm-up 1'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { keys, connections } = run.options;
  const items = new Items(keys, (number) => itemOf('order', number));
  const tables: ItemTable[] = [];
  for (const count of [3, 5]) {
    const flags = ['--replicas', `${count}`];
    const cluster = await new Cluster(
      run.build(`${count} replicas`),
      run.directory,
      NODES,
      flags,
    ).start();
    const table = await ItemTable.create(cluster, 'items');
    await table.load(items.json);
    tables.push(table);
  }
  const players = tables.map((table) =>
    loopOn(table, connections, () => table.put(items.changed()).then(() => 1)),
  );
  await run.warmUp(players);
  await run.inTurns('PutItem', players);
}

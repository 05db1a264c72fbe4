import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { SimRandom } from '../../src/sim/random.ts';
import { built } from '../harness/built.ts';
import { Clients } from '../large-cluster/clients.ts';
import { definitionOf } from '../systems/definitions.ts';

const TableName = 'orders';
/** The rounds come faster than usual, and the items are large, so that less has to be simulated. */
const ARCHIVE_MS = 2_000;
const ITEM_BYTES = 24_000;
/** Eight rounds are merged, and the last one leaves time for that. */
const ROUNDS = 9;
/** Each node gets this many writes in a round, and has this many keys. */
const WRITES = 8;
const PHASE_MS_MAX = 600_000;

/**
 * The bytes that each node sends, receives, reads from the store and writes to it in a round with point-in-time recovery, less those of
 * the same writes without.
 */
export async function addedBytes(nodes: number): Promise<number[]> {
  const sim = await built();
  const bytes = new Map<string, number>();
  const count = (node: string, { length }: Uint8Array) =>
    bytes.set(node, (bytes.get(node) ?? 0) + length);
  const store = new sim.SimStore(1);
  store.onFile = count;
  const thresholds = { archiveMs: ARCHIVE_MS };
  const world = new sim.World({ seed: 1, host: sim.nodeHost(), nodes, store, thresholds });
  world.network.onArrival = ({ from, to, bytes: chunk }) => {
    count(from, chunk);
    count(to, chunk);
  };
  const clients = new Clients(world, TableName);
  const load = async (rounds: number) => {
    bytes.clear();
    const puts: Promise<unknown>[] = [];
    for (let i = 0; i < rounds * nodes * WRITES; i++) {
      // All rounds have the same writes through the same nodes.
      const key = i % (nodes * WRITES);
      const random = new SimRandom(key, 'load');
      const Item = { pk: { S: `${key}` }, v: { S: `${i}`.padEnd(ITEM_BYTES) } };
      puts.push(clients.requests.bodyOf('PutItem', { TableName, Item }, random));
      await world.run(ARCHIVE_MS / nodes / WRITES);
    }
    await world.settle(Promise.all(puts), PHASE_MS_MAX);
    await world.run((rounds * ARCHIVE_MS) / 4);
    console.log(`[${process.uptime().toFixed(0)} s] rounds of writes: ${rounds}`);
    return world.machines.map(({ name }) => (bytes.get(name) ?? 0) / rounds);
  };
  const until = async (isDone: () => boolean) => {
    while (!isDone()) await world.run(250);
  };
  world.launch();
  await until(
    () => world.map?.level === NEWEST_LEVEL && world.map.nodes.length === nodes && world.isReady,
  );
  await world.settle(clients.ask('CreateTable', definitionOf(TableName)), PHASE_MS_MAX);
  await until(() => world.map?.tables[0]?.status === 'ACTIVE');
  await load(1);
  const without = await load(1);
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
  const request = { TableName, PointInTimeRecoverySpecification };
  await world.settle(clients.ask('UpdateContinuousBackups', request), PHASE_MS_MAX);
  await until(() => world.map?.tables[0]?.archive?.isRestorable === true);
  return (await load(ROUNDS)).map((all, i) => all - (without[i] ?? 0));
}

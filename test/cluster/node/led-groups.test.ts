import { expect, test } from 'vitest';
import { encodeCommand } from '../../../src/state/store/index.ts';
import { ask, isSettled, mapOf } from '../../support/nodes.ts';
import { formedWorld, nodeOf } from '../../support/world.ts';

// A job purged a shard for ever, since it still saw the shard in the replica with which it had begun.
test('a job cannot propose through a replica that has been replaced on its node', async () => {
  const world = await formedWorld(1, { nodes: 4, groups: 1 });
  const holders = mapOf(world).groups[1]?.replicas.map(({ node }) => node) ?? [];
  const name = world.leader(1)?.name ?? '';
  const other = world.machines.find((machine) => !holders.includes(machine.name))?.name ?? '';
  const ledNow = () => [...nodeOf(world, name).led()][0];
  await world.until(() => ledNow() !== undefined);
  const before = ledNow();
  for (const [from, to] of [
    [name, other],
    [other, name],
  ] as const) {
    await ask(world, { kind: 'move-replica', group: 1, from, to });
    await world.until(() => isSettled(world) && !nodeOf(world, from).replicas.get(1));
  }
  await world.until(() => ledNow() !== undefined, 60_000);
  const purge = () =>
    encodeCommand({ kind: 'purge-shard', shard: 99, epoch: 1, keys: 1, config: 1_000 });
  expect(await world.settle(Promise.resolve(before?.propose(purge())))).toBe(false);
  expect(await world.settle(Promise.resolve(ledNow()?.propose(purge())))).toBe(true);
});

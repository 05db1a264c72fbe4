import { describe, expect, test } from 'vitest';
import { checkStatus } from '../../src/server/doctor/index.ts';
import type { World } from '../../src/sim/index.ts';
import { createTable, formedWorld, nodeOf, statusOf } from '../support/world.ts';

function logged(world: World, name: string, event: string): string[] {
  const { kept } = nodeOf(world, name).monitor.events;
  return kept.filter((one) => one.event === event).map(({ message }) => message);
}

async function unreached(world: World, name: string) {
  return (await statusOf(world, name)).nodes.find((node) => node.name === name)?.unreached ?? [];
}

async function findings(world: World): Promise<string> {
  return checkStatus(await statusOf(world, 'n1'), ['nodes'])
    .map(({ message }) => message)
    .join('\n');
}

describe('host names of peers', () => {
  test.each([
    { fails: false, reason: 'takes 5.0 s' },
    { fails: true, reason: 'fails with EAI_AGAIN' },
  ])('[F51] a lost connection returns at once while each lookup $reason', async (row) => {
    const world = await formedWorld(1);
    const { faults } = world.network.nameServer;
    faults.add({ ms: 5_000, fails: row.fails });
    world.network.halfOpen('n1', 'n2');
    await world.run(1_000);
    expect(await unreached(world, 'n1')).toEqual([]);
    await world.run(8_000);
    expect(logged(world, 'n1', 'lookup-failing').join()).toMatch(/the lookup of n2 .*last known/);
    expect(await findings(world)).toContain(`on n1, the lookup of n2 ${row.reason}`);
    faults.clear();
    await world.run(20_000);
    expect(await findings(world)).toBe('3 of 3 are up');
    expect(logged(world, 'n1', 'lookup-recovered')).toHaveLength(1);
  });

  test('[F51] a cluster starts again although each lookup takes longer than a dial', async () => {
    const world = await formedWorld(2);
    world.powerOff('n1', 'n2', 'n3');
    world.network.nameServer.faults.add({ ms: 5_000 });
    for (const { name } of world.machines) world.launch(name);
    await world.until(() => world.isReady, 15_000);
    await createTable(world, 't');
  });

  test('[F51] the names of dead nodes do not keep a healthy one from being found at a new place', async () => {
    const world = await formedWorld(3, { nodes: 5 });
    const { network } = world;
    for (const host of ['n4', 'n5'])
      network.nameServer.faults.add({ host, ms: 10_000, fails: true });
    world.powerOff('n4', 'n5');
    await world.run(40_000);
    await world.stop('n2');
    world.machine('n2').host = 'elsewhere';
    network.hosts.set('elsewhere', 'n2');
    await world.start('n2');
    await world.until(() => world.map?.nodes[1]?.peer === 'elsewhere:7000', 20_000);
    for (let i = 0; i < 5; i++) {
      network.halfOpen('n1', 'n2');
      await world.run(1_000);
      expect(await unreached(world, 'n1')).toEqual(['n4', 'n5']);
    }
  });

  test('[F51] the log names the lookup of a node that was never found', async () => {
    const world = await formedWorld(4);
    world.powerOff('n1', 'n3');
    world.network.nameServer.faults.add({ host: 'n3', ms: 5_000, fails: true });
    await world.start('n1');
    await world.run(12_000);
    expect(logged(world, 'n1', 'peer-down').join()).toContain('the lookup of n3 fails');
  });

  test('[F16] other spellings in --join replace no connection while a member is down', async () => {
    const world = await formedWorld(5, { nodes: 4, firstNodes: 3 });
    const names = world.machines.map(({ name }) => name);
    for (const name of names) world.network.aliases.set(`${name}.example`, name);
    const join = names.map((name) => `${name}.example:7000`);
    void world.machine('n4').start([], { join });
    await world.until(() => world.map?.nodes.length === 4 && world.isReady, 30_000);
    await world.stop('n3');
    await world.stop('n4');
    await world.settle(world.machine('n4').start([], { join }));
    await world.run(500);
    const closed = () => ['n1', 'n2', 'n4'].map((name) => logged(world, name, 'link-closed'));
    await world.until(() => logged(world, 'n4', 'peer-connected').length === 2);
    const before = closed();
    let toItself = 0;
    world.network.onArrival = ({ from, to }) => {
      if (from === to) toItself++;
    };
    await world.run(20_000);
    expect(closed()).toEqual(before);
    // It has to hear once who answers there.
    expect(toItself).toBeLessThanOrEqual(2);
  });
});

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { type CompactItem, encodeStoredItem, pack } from '../../src/state/item/index.ts';
import { item } from '../state/item/build.ts';
import { isWhole } from '../support/status.ts';
import { type ClusterNode, ProcessCluster, until } from './processes.ts';
import { Writers } from './writers.ts';

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

test('[F4] a flipped bit in the engine of a node is named with file and key and never served; its node begins anew, and the cluster goes on', async () => {
  cluster = await ProcessCluster.start();
  await cluster.createTable('loads');
  const [first, second, third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const before = new Writers(cluster.nodes, 'loads', 16, 'before');
  await before.goOn(1_000);
  // A stop makes everything durable in the engine.
  const { acknowledged } = await before.stop();
  // After consistent reads, this node has applied all of it.
  expect(await cluster.lost(third, 'loads', acknowledged)).toEqual([]);
  await stopCleanly(third);

  const file = join(third.directory, 'engine', 'data.mdb');
  const bytes = readFileSync(file);
  const [key, value] = [...acknowledged].at(-1) as [string, string];
  // Its values, in whichever version of the page.
  const places: number[] = [];
  const { values } = pack(
    encodeStoredItem(item({ pk: { S: key }, v: { S: value } })),
  ) as CompactItem;
  for (let at = bytes.indexOf(values); at >= 0; at = bytes.indexOf(values, at + 1)) places.push(at);
  expect(places.length).toBeGreaterThan(0);
  for (const at of places) bytes[at + 7] = (bytes[at + 7] as number) ^ 1;
  writeFileSync(file, bytes);

  const meanwhile = new Writers([first, second], 'loads', 16, 'meanwhile');
  const damaged = cluster.startNode(third);
  const { code, stderr } = await damaged.finished;
  expect(code).not.toBe(0);
  expect(stderr).toMatch(/is damaged: .*data\.mdb is damaged at key [0-9a-f]+: /);

  // Whoever starts it again gets a node that has nothing of its own, takes no part in votes, and catches up.
  const again = cluster.startNode(third);
  await cluster.ready([third]);
  expect(again.stderr).toMatch(/data\.mdb is damaged at key .*: it is set aside/);
  expect(again.stderr).toContain('quarantined: ');
  expect(existsSync(join(third.directory, 'engine.damaged', 'data.mdb'))).toBe(true);
  await meanwhile.goOn(200);
  const during = await meanwhile.stop();
  const all = new Map([...acknowledged, ...during.acknowledged]);
  for (const node of [first, third]) {
    expect(await cluster.lost(node, 'loads', all)).toEqual([]);
  }
  // Its replicas begin anew, and a later start finds nothing wrong.
  await until('the replicas count again', async () => isWhole(await cluster.status(first)));
  await stopCleanly(third);
  const later = cluster.startNode(third);
  await cluster.ready([third]);
  expect(later.stderr).not.toContain('quarantined');
  expect(later.stderr).not.toContain('set aside');
});

async function stopCleanly(node: ClusterNode): Promise<void> {
  const { code, stderr } = await cluster.process(node).end('SIGTERM');
  expect(code, stderr).toBe(0);
}

// LMDB looks at its file in memory: a look at what is not there any more is a signal that terminates the process, at every start anew.
test('[F4] [F8] [F17] an engine’s file that was cut or lost its head ends no process: the node begins anew', async () => {
  cluster = await ProcessCluster.start();
  await cluster.createTable('loads');
  const [first, , third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const writers = new Writers(cluster.nodes, 'loads', 16, 'before');
  await writers.goOn(1_000);
  const { acknowledged } = await writers.stop();
  const file = join(third.directory, 'engine', 'data.mdb');
  const damages: [(bytes: Buffer) => Buffer, RegExp][] = [
    [(bytes) => Buffer.concat([Buffer.alloc(40), bytes.subarray(40)]), /page 0 does not begin/],
    [(bytes) => bytes.subarray(0, 5000), /it ends after 5000 bytes/],
    [(bytes) => bytes.subarray(0, bytes.length >> 1), /is damaged: (it ends|page \d+)/],
  ];
  for (const [damage, words] of damages) {
    // The first time in good order, then as if the damage had ended it.
    await cluster.process(third).end(damage === damages[0]?.[0] ? 'SIGTERM' : 'SIGKILL');
    writeFileSync(file, damage(readFileSync(file)));
    const again = cluster.startNode(third);
    await cluster.ready([third]);
    expect(again.stderr).toMatch(words);
    expect(again.stderr).toContain('it is set aside');
    await until('its replicas count again', async () => isWhole(await cluster.status(first)));
  }
  expect(await cluster.lost(third, 'loads', acknowledged)).toEqual([]);
});

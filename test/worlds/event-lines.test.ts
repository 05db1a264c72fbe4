import { describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes/index.ts';
import { SUBJECT_BURST, SUBJECT_INTERVAL_MS } from '../../src/base/monitor/index.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import { createTable, formedWorld, nodeOf, put, routerOf } from '../support/world.ts';

/** A cluster at rest, and the lines that a node has logged since. */
async function watched(seed: number, options: Partial<WorldOptions> = {}) {
  const world = await formedWorld(seed, options);
  const table = await createTable(world, 't');
  await world.run(5_000);
  const before = new Map(world.machines.map(({ name, notices }) => [name, notices.length]));
  const logOf = (name: string) => world.machine(name).notices.slice(before.get(name));
  return { world, table, logOf };
}

const eventsOf = (world: World, name: string) => nodeOf(world, name).monitor.events.kept;
const warningsOf = (world: World, name: string) =>
  eventsOf(world, name).flatMap(({ level, message }) => (level === 'warning' ? message : []));

/** Requires lines that match the patterns, in this order. */
function expectStory(log: readonly string[], ...patterns: readonly RegExp[]): void {
  let from = 0;
  for (const pattern of patterns) {
    const found = log.findIndex((line, i) => i >= from && pattern.test(line));
    expect(found, `${pattern} from line ${from} on in:\n${log.join('\n')}\n`).not.toBe(-1);
    from = found + 1;
  }
}

describe('[O4] the logs of the other nodes tell of', () => {
  test('a kill', async () => {
    const { world, logOf } = await watched(1);
    world.kill('n2');
    await world.run(20_000);
    await world.start('n2');
    await world.run(5_000);
    for (const name of ['n1', 'n3']) {
      expectStory(
        logOf(name),
        /^lost the connection to n2: (the other side has closed it|it was reset, or has failed)$/,
        /^n2 is down: no process listens at its address$/,
        /^n[13] is the leader of group \d \(term \d\), previously n2$/,
        /^n2 is back after 2\d\.\d s, as a new process$/,
        /^n2 is the leader of group/,
      );
      expect(warningsOf(world, name)).toHaveLength(2);
    }
  });

  test('a cut, as does the log of the node that is cut off', async () => {
    const { world, logOf } = await watched(2);
    world.isolate('n2');
    await world.run(20_000);
    world.heal();
    await world.run(35_000);
    for (const name of ['n1', 'n3']) {
      expectStory(
        logOf(name),
        /^n2 is suspect: /,
        /^lost the connection to n2: nothing has arrived for 2 s$/,
        /^n2 is back after \d\d\.\d s$/,
      );
      expectStory(logOf(name), /^n2 is suspect/, /is the leader of .*, previously n2/);
      expect(logOf(name).join()).not.toMatch(/is down|majority/);
    }
    expectStory(
      logOf('n2'),
      /^this node reaches no majority of groups 0, 1, 2, 3: it cannot reach n1, n3$/,
      /^this node reaches a majority of every group again, after \d\d\.\d s$/,
      /^this node is fit to lead again$/,
    );
  });

  test('groups that have lost their majority, although most nodes are up', async () => {
    const { world, logOf } = await watched(3, { nodes: 5 });
    const group = nodeOf(world, 'n1').map.groups[1];
    const [left = '', ...lost] = group?.replicas.map(({ node }) => node) ?? [];
    for (const name of lost) world.kill(name);
    await world.run(2_000);
    expectStory(
      logOf(left),
      new RegExp(`no majority of groups? (0, )?1.*reach ${lost.sort().join(', ')}$`),
    );
  });

  test('a node that was never reached after a restart', async () => {
    const { world } = await watched(4);
    world.powerOff('n1', 'n2', 'n3');
    world.launch('n3');
    await world.run(15_000);
    expect(warningsOf(world, 'n3')).toEqual([
      expect.stringMatching(/^n1 has not been reached for/),
      expect.stringMatching(/^n2 has not been reached for/),
      expect.stringMatching(/no majority .* n1, n2$/),
    ]);
  });

  test('a full disk, and its end', async () => {
    const { world, logOf } = await watched(5, { limits: { diskReserveBytes: 256 * 1024 } });
    const { engine } = world.machine('n2');
    const { capacityBytes } = engine;
    engine.capacityBytes = 200 * 1024;
    await world.run(10_000);
    engine.capacityBytes = capacityBytes;
    await world.run(10_000);
    expectStory(
      logOf('n1'),
      /^n2 reports that its disk is full$/,
      /previously n2/,
      /^n2 reports that its disk has room again$/,
    );
  });

  test('a disk that hangs', async () => {
    const { world, table, logOf } = await watched(6);
    world.machine('n2').stallDisk(10_000);
    for (let i = 0; i < 6; i++) await world.settle(put(routerOf(world, 'n1'), table, `${i}`, 'v'));
    await world.run(45_000);
    expectStory(
      logOf('n1'),
      /previously n2/,
      /^n2 reports that it is sick/,
      /^n2 is no longer sick$/,
    );
    expectStory(
      logOf('n2'),
      /^transferring leadership for a while: the log has been writing/,
      /fit to lead again/,
    );
  });
});

test('[O4] an overload has one line for its beginning, and one for its end with the number of refusals', async () => {
  const { world, logOf } = await watched(7);
  const { api } = world.machine('n1');
  if (!api) throw new Error('n1 does not run');
  for (const machine of world.machines) machine.diskLatencyMs = [80, 90];
  const Item = { pk: { S: 'a' }, v: { S: 'x'.repeat(300_000) } };
  const request = {
    target: 'DynamoDB_20120810.PutItem',
    body: utf8(JSON.stringify({ TableName: 't', Item })),
  };
  const responses = await world.settle(
    Promise.all(Array.from({ length: 600 }, () => api(request))),
  );
  const refused = responses.filter(({ error }) => error === 'ThrottlingException').length;
  await world.run(10_000);
  expect(refused).toBeGreaterThan(0);
  expect(logOf('n1').filter((line) => line.includes('overload'))).toEqual([
    expect.stringMatching(/^this node refuses requests because of an overload: /),
    expect.stringMatching(
      new RegExp(
        `^the overload has ended after \\d+\\.\\d s, with ${refused} refusals: .*admission`,
      ),
    ),
  ]);
});

test('[O4] a flapping link logs at a bounded rate, and its last line is true', async () => {
  const { world, logOf } = await watched(8);
  const began = world.time.now;
  for (let i = 0; i < 100; i++) {
    world.network.partition(['n1'], ['n2']);
    await world.run(1_300);
    world.heal();
    await world.run(700);
  }
  await world.run(SUBJECT_INTERVAL_MS + 3_000);
  const lines = logOf('n1');
  const bound = SUBJECT_BURST + (world.time.now - began) / SUBJECT_INTERVAL_MS;
  expect(lines.length).toBeGreaterThan(SUBJECT_BURST);
  expect(lines.length).toBeLessThanOrEqual(bound);
  expect(lines.join()).toMatch(/lines left out before this one: \d+/);
  expect(lines.at(-1)).toMatch(/^n2 is back/);
});

test('[O4] the elections of a hundred groups take a few short lines, which count all of them', async () => {
  const { world, logOf } = await watched(9, { groups: 100 });
  const led = [...nodeOf(world, 'n2').replicas.all()].filter(({ isLeader }) => isLeader).length;
  const known = eventsOf(world, 'n1').length;
  world.kill('n2');
  await world.run(SUBJECT_INTERVAL_MS + 2_000);
  const lines = logOf('n1').filter((line) => line.includes('is the leader'));
  expect(lines.length).toBeLessThan(6);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThan(300);
  const counts = eventsOf(world, 'n1')
    .slice(known)
    .map(({ fields }) => Number(fields['count'] ?? 0));
  expect(led).toBeGreaterThan(30);
  expect(counts.reduce((a, b) => a + b)).toBe(led);
});

test('[O4] a start, a restart and a stop in good order cause no warning', async () => {
  const { world, logOf } = await watched(10);
  await world.stop('n2');
  await world.run(20_000);
  await world.start('n2');
  await world.run(5_000);
  expectStory(
    logOf('n1'),
    /^the connection to n2 is closed: that node was told to stop$/,
    /^n2 is back/,
  );
  const logs = world.machines.map(({ name }) => eventsOf(world, name));
  for (const { name } of world.machines) await world.stop(name);
  expect(logs.flat().filter(({ level }) => level === 'warning')).toEqual([]);
});

test('[O4] a new node and the moves to it are logged once', async () => {
  const { world, logOf } = await watched(11);
  world.add();
  await world.join('n4');
  await world.run(20_000);
  const log = world.machines.flatMap(({ name }) => logOf(name));
  expectStory(
    log,
    /^n4 has joined the cluster$/,
    /^group \d moves from n\d to n4/,
    /^group \d has its new members: .*n4/,
  );
  expect(log.filter((line) => line.includes('has joined'))).toHaveLength(1);
  expect(world.machines.flatMap(({ name }) => warningsOf(world, name))).toEqual([]);
});

test('[O4] a node whose replicas are given to others is named', async () => {
  const { world, logOf } = await watched(12, { nodes: 4, replaceAfterMs: 10_000 });
  world.kill('n4');
  await world.run(30_000);
  const log = world.others('n4').flatMap(logOf);
  expectStory(log, /^n4 has been unreachable for 1\d\.\d s/, /^group \d moves from n4 to/);
  expect(log.filter((line) => line.includes('unreachable for'))).toHaveLength(1);
});

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { InvariantError } from '../../src/base/invariant/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import type { Raft } from '../../src/raft/index.ts';
import { differences } from '../../src/sim/check/contents.ts';
import type { World } from '../../src/sim/index.ts';
import { recountShard } from '../../src/state/store/commands/recount-shard.ts';
import { encodeCommand } from '../../src/state/store/index.ts';
import { Workload } from '../support/workload.ts';
import { createTable, makeWorld, put, routerOf } from '../support/world.ts';

const NAMES = ['n1', 'n2', 'n3'];

/** A cluster whose processes go on when a replica stops alone, as in production. */
async function worldOf(seed: number): Promise<World> {
  const world = makeWorld(seed, { onBroken: () => {} });
  await world.start();
  await world.until(() => world.isReady, 10_000);
  return world;
}

function broken(world: World, name: string): number[] {
  return (world.machine(name).node?.replicas.broken ?? []).map(({ replica }) => replica.group);
}

function noticesOf(world: World): string {
  return world.machines.flatMap(({ notices }) => notices).join('\n');
}

test('[V6] what no replica could apply is refused by its leader, and harms neither group nor connection', async () => {
  const world = await worldOf(3);
  const table = await createTable(world, 't');
  const leader = world.leader(1)?.name ?? '';
  const other = world.machines.find(({ name }) => name !== leader)?.node;
  if (!other) throw new Error('no other node');
  const command = encodeCommand({ kind: 'raise-level', level: 1 });
  command[9] = 99;
  const request = { kind: 'propose', group: 1, command } as const;
  expect(await world.settle(other.askGroup(leader, request, 1_000))).toEqual({
    kind: 'overloaded',
    reason: 'unknown-command',
  });
  const controller = world.leader(0)?.name ?? '';
  const ask = (unknown: object) =>
    world.settle(
      other.askController(controller, { kind: 'command', command: unknown as never }, 1_000),
    );
  for (const unknown of [
    { kind: 'paint-node', node: 'n1' },
    { kind: 'add-node' },
    { kind: 'create-table', uuid: 'u' },
  ]) {
    expect(await ask(unknown)).toMatchObject({ kind: 'outcome', outcome: { kind: 'refused' } });
  }
  const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
  await world.run(2_000);
  await workload.stop();
  expect(await workload.faults()).toEqual([]);
  expect(NAMES.flatMap((name) => broken(world, name))).toEqual([]);
});

describe('a replica that meets a broken invariant', () => {
  test('[V7] stops alone, and begins anew once the others have gone on', async () => {
    const world = await worldOf(1);
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
    await world.run(1_000);
    const held = world.machine('n2').node?.replicas.data(1);
    if (!held) throw new Error('no replica');
    held.machine.apply = () => {
      throw new Error('a count is below zero');
    };
    await world.until(() => broken(world, 'n2').includes(1));
    const { node } = world.machine('n2');
    const status = await world.settle(node?.status({}, SEES_ALL) ?? Promise.reject());
    expect(status.groups[1]?.stopped).toEqual({
      n2: expect.stringContaining('a count is below zero'),
    });
    expect([...(node?.replicas.allData() ?? [])]).toHaveLength(2);
    await world.until(() => broken(world, 'n2').length === 0, 30_000);
    await world.until(() => node?.replicas.data(1) !== undefined);
    expect(node?.replicas.data(1)?.replica.id).not.toBe(held.replica.id);
    await workload.stop();
    await world.run(5_000);
    expect(differences(world)).toEqual([]);
    expect(await workload.faults()).toEqual([]);
    expect(world.machine('n2').starts).toBe(1);
  });

  test('[V7] stops alone when a flush meets it', async () => {
    const world = await worldOf(2);
    await world.run(1_000);
    const replica = world.machine('n2').node?.replicas.get(1);
    if (!replica) throw new Error('no replica');
    replica.state.flush = () => Promise.reject(new Error('an index goes back'));
    await world.settle(replica.flush());
    expect(broken(world, 'n2')).toEqual([1]);
    expect(noticesOf(world)).toContain('an index goes back');
    expect(world.machine('n2').starts).toBe(1);
  });

  test('[V7] stops alone when it reads entries back for a follower', async () => {
    const world = await worldOf(5);
    const table = await createTable(world, 't');
    const leader = world.leader(1)?.name ?? '';
    const replica = world.machine(leader).node?.replicas.get(1);
    if (!replica) throw new Error('no replica');
    const raft = replica.raft as Raft;
    const ready = raft.ready.bind(raft);
    const { lastIndex } = replica.status;
    const wanted = { to: 0, from: lastIndex, before: lastIndex + 1, bytesMax: 1_000 };
    raft.ready = () => ({ ...ready(), entriesWanted: [wanted] });
    const fail = () => {
      throw new Error('the follower is not known');
    };
    Object.assign(raft, { entriesRead: fail, entriesUnavailable: fail });
    const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
    await world.until(() => broken(world, leader).includes(1));
    await workload.stop();
    expect(world.machine(leader).starts).toBe(1);
    expect(await workload.faults()).toEqual([]);
  });

  test('[V7] stops alone when a completed write meets it', async () => {
    const world = await worldOf(4);
    const table = await createTable(world, 't');
    const replica = world.machine('n2').node?.replicas.get(1);
    if (!replica) throw new Error('no replica');
    (replica.raft as Raft).persisted = () => {
      throw new Error('a write is complete twice');
    };
    const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
    await world.until(() => broken(world, 'n2').includes(1));
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
    expect(world.machine('n2').starts).toBe(1);
  });

  test('[V7] [G19] is missed though it led a group that slept', async () => {
    const world = await worldOf(5);
    const table = await createTable(world, 't');
    await world.run(10_000);
    const name = world.leader(1)?.name ?? '';
    const leader = world.machine(name).node?.replicas.get(1);
    const [member] = leader?.status.followers ?? [];
    if (!leader?.isAtRest || !member) throw new Error('the group does not sleep');
    const incarnation = leader.raft.config.incoming.find(({ id }) => id === member.id)?.incarnation;
    const { term } = leader.raft;
    const index = leader.raft.lastIndex + 1;
    const answer = { rejected: false, hintIndex: 0, hintTerm: 0, quarantine: 0, index } as const;
    const ends = { from: member.id, to: leader.id, term, incarnation: incarnation ?? '' };
    leader.step({ type: 'append-response', ...ends, ...answer });
    expect(broken(world, name)).toEqual([1]);
    await world.until(() => (world.leader(1)?.name ?? name) !== name, 5_000);
    const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
    await world.until(() => broken(world, name).length === 0, 30_000);
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
  });

  test('[V7] [L3] lets the log of its node go on where nobody takes its place', async () => {
    const limits = { logSegmentBytes: 1024 * 1024 };
    const world = makeWorld(6, { nodes: 1, groups: 2, limits, onBroken: () => {} });
    await world.start();
    await world.until(() => world.isReady, 10_000);
    const table = await createTable(world, 't');
    const large = 'x'.repeat(50_000);
    const write = (count: number) => {
      const router = routerOf(world, 'n1');
      const keys = Array.from({ length: count }, (_, i) => `k${i}`);
      return Promise.all(keys.map((key) => put(router, table, key, large)));
    };
    for (let i = 0; i < 3; i++) await world.settle(write(20));
    const held = world.machine('n1').node?.replicas.data(1);
    if (!held) throw new Error('no replica');
    held.machine.apply = () => {
      throw new Error('a count is below zero');
    };
    const segments: number[] = [];
    for (let i = 0; i < 30; i++) {
      await world.settle(write(20));
      segments.push((await world.settle(world.machine('n1').disk.list('log'))).length);
    }
    expect(broken(world, 'n1')).toEqual([1]);
    expect(Math.max(...segments)).toBeLessThanOrEqual(9);
    world.powerOff('n1');
    await world.run(100);
    await world.start('n1');
    await world.until(() => world.isReady, 10_000);
    expect(await world.settle(write(20))).toEqual(
      Array.from({ length: 20 }, () => expect.objectContaining({ kind: 'written' })),
    );
  });

  test('[V7] [S4] takes no memory from the other groups', async () => {
    const sizes = { memtableBytes: 400_000, memtablesBytesMax: 800_000 };
    const limits = { logSegmentBytes: 1024 * 1024, ...sizes };
    const world = makeWorld(7, { nodes: 1, groups: 4, limits, onBroken: () => {} });
    await world.start();
    await world.until(() => world.isReady, 10_000);
    const table = await createTable(world, 't');
    const router = routerOf(world, 'n1');
    const held = world.machine('n1').node?.replicas.data(1);
    if (!held) throw new Error('no replica');
    const { state } = held.replica;
    const [own, others]: [string[], string[]] = [[], []];
    for (let i = 0; i < 100; i++) {
      const before = state.appliedIndex;
      await world.settle(put(router, table, `k${i}`, ''));
      (state.appliedIndex > before ? own : others).push(`k${i}`);
    }
    const value = 'x'.repeat(20_000);
    for (let i = 0; state.flushableBytes < 250_000; i++) {
      await world.settle(put(router, table, own[i % own.length] as string, value));
    }
    held.machine.apply = () => {
      throw new Error('a count is below zero');
    };
    put(router, table, own[0] as string, value).catch(() => {});
    await world.until(() => broken(world, 'n1').length > 0);
    for (let i = 0; i < 400; i++) {
      const outcome = put(router, table, others[i % others.length] as string, value);
      expect(await world.settle(outcome)).toMatchObject({ kind: 'written' });
    }
  });

  test('[V7] keeps what it has where no replica came further, until an operator passes over the entry', async () => {
    const world = await worldOf(2);
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
    await world.run(1_000);
    // No known entry stops every replica, so one kind of command gets a fault.
    const fault = vi.spyOn(recountShard, 'apply').mockImplementation(() => {
      throw new InvariantError('a planted fault');
    });
    onTestFinished(() => fault.mockRestore());
    const group = [...(world.leader(1)?.node?.led() ?? [])].find(({ id }) => id === 1);
    void group?.propose(encodeCommand({ kind: 'recount-shard', shard: 999, epoch: 1, keys: 1 }));
    // Whoever is not told that the entry is committed does not come to it, and has no majority.
    const stopped = () => NAMES.filter((name) => broken(world, name).includes(1));
    await world.until(() => stopped().length > 1);
    await world.run(10_000);
    // The other groups go on, and nothing is given up.
    expect(stopped().length).toBeGreaterThan(1);
    expect(world.leader(2)).toBeDefined();
    expect(world.machines.map(({ starts }) => starts)).toEqual([1, 1, 1]);

    const entry = /--skip-entry (\d+):(\d+):(\d+)/.exec(noticesOf(world));
    const [groupId = 0, index = 0, term = 0] = (entry ?? []).slice(1).map(Number);
    expect(groupId).toBe(1);
    for (const name of NAMES) {
      await world.stop(name);
      world.machine(name).skippedEntries = [{ group: groupId, index, term }];
      await world.start(name);
    }
    await world.until(() => world.isReady, 20_000);
    expect(NAMES.flatMap((name) => broken(world, name))).toEqual([]);
    await world.run(3_000);
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
    expect(differences(world)).toEqual([]);
  });
});

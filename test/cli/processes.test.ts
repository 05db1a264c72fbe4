import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Distributor } from '../../src/cli/start/processes/distributor.ts';
import type { ToProcess } from '../../src/cli/start/processes/messages.ts';
import {
  duplicateNameText,
  planProcesses,
  settingsOfProcess,
} from '../../src/cli/start/processes/plan.ts';
import type { NodeSettings } from '../../src/cli/start/start-options.ts';
import type { AcceptShared } from '../../src/server/http/index.ts';
import { SharedConnections } from '../../src/server/http/shared-port.ts';
import type { ProcessDirectory } from '../../src/server/startup/index.ts';

const MIB = 1024 ** 2;
const GIB = 1024 ** 3;
const MACHINE = { cores: 8, memoryBytes: 64 * GIB };
const SETTINGS: NodeSettings = {
  name: 'a',
  directory: '/data',
  http: 'a:8000',
  peer: 'a:7000',
  admin: undefined,
  zone: 'default',
  initialCluster: ['a', 'b'].map((name) => ({ name, address: `${name}:7000` })),
};

function directories(...states: ProcessDirectory['state'][]): ProcessDirectory[] {
  return states.map((state, i) => ({ number: i + 1, state }));
}

describe('the plan of a host', () => {
  test.each([
    ['the cores', {}, MACHINE, 8, GIB],
    ['half of the memory', {}, { cores: 8, memoryBytes: 3 * GIB }, 3, 512 * MIB],
    ['--memory-limit', { memoryLimit: 1.25 * GIB }, MACHINE, 2, 640 * MIB],
    ['a large --memory-limit', { memoryLimit: 32 * GIB }, MACHINE, 8, 4 * GIB],
    ['a tiny container', {}, { cores: 8, memoryBytes: 600 * MIB }, 1, 512 * MIB],
  ])('auto follows %s', (_, more, resources, count, memoryLimit) => {
    const plan = planProcesses('auto', { ...SETTINGS, ...more }, directories('new'), resources);
    expect(plan).toEqual({ count, memoryLimit });
  });

  test('[O3] a process that belongs to the cluster is never left out', () => {
    const found = directories('member', 'member', 'member', 'removed', 'new');
    expect(planProcesses('auto', SETTINGS, found, { ...MACHINE, cores: 1 }).count).toBe(3);
    expect(planProcesses(3, SETTINGS, found, MACHINE).count).toBe(3);
    expect(() => planProcesses(1, SETTINGS, found, MACHINE)).toThrow(
      'the data of a.2, a.3, which --processes 1 would abandon: start with --processes 3,',
    );
  });

  test.each([
    [{ memoryLimit: GIB }, 'at least 1536MiB'],
    [{ name: 'a'.repeat(62) }, 'more than 63 characters'],
    [{ peer: 'a:65534' }, 'the last port is 65535'],
    [{ processHttp: 'a:65534' }, 'from that of --process-ports on, and the last port is 65535'],
    [{ processHttp: 'a:7998' }, 'gives process 3 the port 8000, which --http takes'],
    [{ processHttp: '0.0.0.0:7002' }, 'gives process 1 the port 7002, which --peer takes'],
    [{ processHttp: 'a:8001', admin: 'a:8002' }, 'process 2 the port 8002, which --admin takes'],
    [{ initialCluster: [{ name: 'b', address: 'a:7002' }] }, 'has b at a:7002'],
    [{ initialCluster: [{ name: 'a.2', address: 'b:7000' }] }, 'has a.2 at b:7000'],
  ])('three processes are refused with %j', (more, reason) => {
    expect(() => planProcesses(3, { ...SETTINGS, ...more }, [], MACHINE)).toThrow(reason);
  });

  test('the first process forms the cluster, unless another one belongs to a cluster already', () => {
    const of = (number: number, found: ProcessDirectory[]) =>
      settingsOfProcess(number, SETTINGS, { count: 2, memoryLimit: GIB }, found);
    expect(of(1, directories('new'))).toEqual({ ...SETTINGS, memoryLimit: GIB, initialGroups: 4 });
    expect(of(2, directories('new'))).toMatchObject({
      name: 'a.2',
      processOf: 'a',
      directory: '/data/process-2',
      peer: 'a:7001',
      initialCluster: [],
      join: ['a:7000', 'b:7000'],
    });
    expect(of(1, directories('new', 'member'))).toMatchObject({
      initialCluster: [],
      join: ['a:7000', 'a:7001', 'b:7000'],
    });
    expect(of(2, directories('member', 'member')).initialCluster).toContainEqual({
      name: 'b.2',
      address: 'b:7001',
    });
  });

  test('a node on another machine that has the name of a process is not taken for its lost directory', () => {
    const second = { ...SETTINGS, name: 'a.2', processOf: 'a' };
    const node = { name: 'a.2', incarnation: '1', http: 'b:8000', peer: 'b:7000', zone: 'default' };
    const knowing = (host?: string): ProcessDirectory[] => [
      { number: 1, state: 'member', nodes: [{ ...node, host }] },
    ];
    expect(duplicateNameText(second, knowing())).toMatch(/^the node at b:7000 has this name/);
    expect(duplicateNameText(second, knowing('a'))).toBeUndefined();
  });
});

describe('the shared port', () => {
  async function portWith(...ranks: number[]) {
    const takers = ranks.map((rank) => {
      const messages: ToProcess[] = [];
      return { rank, messages, send: (message: ToProcess) => void messages.push(message) };
    });
    const distributor = new Distributor('api', () => takers, 16);
    const port = await distributor.listen('127.0.0.1:0', () => {});
    const sockets: Socket[] = [];
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
      for (const taker of takers) taker.rank = 0;
      for (const taker of takers) distributor.onExit(taker);
      distributor.end();
    });
    const counts = () => takers.map(({ messages }) => messages.length);
    const dial = () => sockets[sockets.push(connect(port, '127.0.0.1').resume()) - 1] as Socket;
    const offer = async (expected: readonly number[]) => {
      dial();
      await vi.waitFor(() => expect(counts()).toEqual(expected), { timeout: 15_000, interval: 2 });
    };
    const taker = (i: number) => takers[i] as (typeof takers)[number];
    const confirm = (i: number) =>
      distributor.onTaken(taker(i), (taker(i).messages.at(-1) as { id: number }).id);
    return { distributor, counts, dial, offer, taker, confirm };
  }

  test('[O3] ready processes take turns, a stalled one holds one connection, and that goes on when it dies', async () => {
    const { distributor, counts, offer, taker, confirm } = await portWith(4, 3, 4);
    await offer([1, 0, 0]);
    await offer([1, 0, 1]);
    confirm(2);
    await offer([1, 0, 2]);
    confirm(2);
    taker(0).rank = 0;
    distributor.onExit(taker(0));
    expect(counts()).toEqual([1, 0, 3]);
  });

  test('[H5] a process is told that nothing more will come only after its last connection, and then the port closes', async () => {
    const { distributor, dial, offer, taker, confirm } = await portWith(4);
    await offer([1]);
    distributor.end();
    distributor.onWithdraw(taker(0));
    expect(taker(0).messages).toHaveLength(1);
    confirm(0);
    const isTold = () =>
      expect(taker(0).messages.at(-1)).toEqual({ kind: 'withdrawn', port: 'api' });
    await vi.waitFor(isTold, { timeout: 15_000, interval: 2 });
    expect(await once(dial(), 'error')).toMatchObject([{ code: 'ECONNREFUSED' }]);
  });

  test('[H6] for admission, a turn lasts until the next connection of a crowd has come, or has failed to come', async () => {
    let accept: AcceptShared = () => {};
    const open = (given: AcceptShared) => {
      accept = given;
    };
    const shared = new SharedConnections({
      open,
      dropWaiting: () => Promise.resolve(),
      withdraw: async () => {},
    });
    const server = createServer().removeAllListeners('connection');
    onTestFinished(() => void server.close());
    shared.open(server);
    const endOfTurn = () => new Promise<void>((resolve) => shared.loop.endOfTurn(resolve));

    const events: string[] = [];
    accept(new Socket(), true);
    const ended = endOfTurn().then(() => events.push('the turn ends'));
    // Even if its time runs out meanwhile, a turn that was held ends after this.
    await setImmediate();
    events.push('the next connection');
    accept(new Socket(), true);
    await ended;
    expect(events).toEqual(['the next connection', 'the turn ends']);
    await endOfTurn();
  });

  test('a connection is closed at once while no process runs', async () => {
    const { dial } = await portWith(0);
    expect(await once(dial(), 'close')).toEqual([false]);
  });
});

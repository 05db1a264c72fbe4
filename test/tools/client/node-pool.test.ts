import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type NodeList, NodePool, type Timers } from '../../../src/tools/client/index.ts';

// Hosts with several processes. test/tools/failover/race.test.ts has the pool with one process on each host.

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const HOSTS = ['a', 'b', 'c'];
/** The process `a.2` has the port 2 of the host `a`, and the shared port leads to the first process. */
const PROCESSES = HOSTS.flatMap((host) =>
  [1, 2, 3].map((port) => ({
    name: port === 1 ? host : `${host}.${port}`,
    address: `${host}:${port}`,
  })),
);
const timers: Timers = {
  now: () => Date.now(),
  wall: () => Date.now(),
  after(ms, callback) {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
};

/** `isReadyFor` says what a host reports about a process. */
async function discovered(isReadyFor = (_host: string, _process: string) => true) {
  const probed: string[] = [];
  const silent = new Set<string>();
  const get = async ({ host, hostname }: URL) => {
    probed.push(host);
    if (silent.has(hostname)) await new Promise(() => {});
    const processName = PROCESSES.find(({ address }) => address === host)?.name ?? hostname;
    const list: NodeList = {
      cluster: 'ours',
      region: '',
      level: 7,
      hedgeWrites: true,
      node: hostname,
      processName,
      nodes: HOSTS.map((name) => ({ name, address: `${name}:8000`, zone: '', ready: true })),
      processes: PROCESSES.map((one) => ({
        ...one,
        zone: '',
        ready: isReadyFor(hostname, one.name),
      })),
      process: processName,
      peers: PROCESSES.map(({ name }) => name),
    };
    return { status: 200, text: JSON.stringify(list) };
  };
  const seeds = [new URL('http://a:8000')];
  const pool = new NodePool({ seeds, get, slackMs: 100, timers, namesProcesses: true });
  pool.refresh();
  await vi.advanceTimersByTimeAsync(1_000);
  const at = (address: string) =>
    pool.members.find(({ url }) => url.host === address) ?? expect.unreachable(address);
  return { pool, at, probed, silent };
}

test.each(HOSTS)(
  'a suspect on the host %s is compared with one witness of each other host',
  async (host) => {
    const { pool, at, probed, silent } = await discovered();
    const suspect = at(`${host}:2`);
    probed.length = 0;
    silent.add(host);
    pool.suspect(suspect);
    expect(probed.map((address) => address[0]).sort()).toEqual(HOSTS);
    await vi.advanceTimersByTimeAsync(200);
    expect(suspect.state).toBe('slow');
  },
);

test('only another host can clear a process that its peers report as not ready', async () => {
  const { pool, at, silent } = await discovered(
    (host, process) => host === 'c' || process !== 'c.2',
  );
  for (const hosts of [[], ['a', 'b']]) {
    for (const host of hosts) silent.add(host);
    await vi.advanceTimersByTimeAsync(5_000);
    pool.refresh();
    await vi.advanceTimersByTimeAsync(0);
  }
  expect([at('c:2').isReadyForPeers, at('c:3').isReadyForPeers]).toEqual([false, true]);
});

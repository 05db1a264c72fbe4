import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { stripVTControlCharacters } from 'node:util';
import { expect, test, vi } from 'vitest';
import { AdminClient } from '../../src/cli/client/admin-client.ts';
import { status } from '../../src/cli/status/status.ts';
import { largeMap, MadeUpNodes } from '../support/large-cluster.ts';

/** What `flotilla status` prints if a node answers with this document. */
async function printed(document: object, all = false): Promise<string> {
  const server = createServer((_, response) => response.end(JSON.stringify(document)));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const write = vi.spyOn(console, 'log').mockReturnValue();
  try {
    await status({
      admin: new AdminClient(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
      all,
    });
    return write.mock.calls.map(([text]) => `${text}\n`).join('');
  } finally {
    write.mockRestore();
    server.close();
  }
}

const NODE = { name: 'n1', http: 'a:1', peer: 'a:2', zone: 'z', state: 'up', damage: [] };
const GROUP = {
  id: 1,
  joined: true,
  leader: 'n1',
  term: 2,
  commit: 3,
  applied: 3,
  voters: ['n1'],
  learners: [],
  lag: { n1: 0 },
  quarantined: {},
  stopped: {},
};

test('[L4] full disks and replicas that are behind are named', async () => {
  const nodes = [{ ...NODE, diskFull: true }];
  const groups = [{ ...GROUP, behindSeconds: { n2: 12 } }];
  const text = await printed({ cluster: 'c1', configNumber: 4, nodes, groups, tables: [] });
  expect(text).toContain('disk full on node n1');
  expect(text).toContain('the replica of group 1 on n2 has been behind for 12 s');
});

test('a node without a map says that it waits', async () => {
  const empty = { cluster: '', configNumber: 0, level: 1, nodes: [], groups: [], tables: [] };
  expect(await printed(empty)).toMatch(/the cluster is being formed/);
});

test('[C9] tables that are not listed are summed up', async () => {
  const text = await printed({
    cluster: 'c1',
    configNumber: 4,
    nodes: [NODE],
    groups: [GROUP],
    totals: { tables: 1_600, changing: 2, shards: 4_800, items: 7, bytes: 90 },
    tables: [{ name: 'orders', status: 'ACTIVE', shards: [] }],
    next: 'orders',
  });
  expect(text).toContain('1600 tables in all (2 changing), with 4800 shards, 7 items and 90 bytes');
  expect(text).toContain('--after orders');
});

test('the status of 512 nodes begins with what is wrong, and sums up the rest unless all is asked for', async () => {
  const nodes = new MadeUpNodes(await largeMap({ shards: 5_000 }), ({ name }) =>
    /^h20\b/.test(name),
  );
  const text = stripVTControlCharacters(await printed(await nodes.status({ brief: true })));
  const lines = text.split('\n');
  expect(lines.length).toBeLessThan(70);
  expect(lines[2]).toBe('the host h20, with 16 nodes, does not answer');
  expect(text).toMatch(/^host +zone.*\nh20 +b +16 +down /m);
  expect(text).toMatch(/^b +11 +176 +16 down /m);
  expect(text).toMatch(/^orders +ACTIVE +5000 +0 +5000000 /m);
  const all = await printed(await nodes.status(), true);
  expect(all.split('\n').length).toBeGreaterThan(512 + 5_000 + 5_000);
});

test.each([4, 300])(
  '[C10] the sums of a wide table in %i groups do not hide its holes',
  async (groups) => {
    const nodes = new MadeUpNodes(await largeMap({ hosts: 3, groups, shards: 1_200, lost: 2 }));
    const { nodes: all, ...rest } = await nodes.status({ brief: true });
    const text = stripVTControlCharacters(await printed({ ...rest, nodes: all.slice(0, 4) }));
    expect(text.split('\n')[2]).toMatch(
      `table orders has ${1_200 / groups} holes, where requests fail`,
    );
  },
);

test('failed jobs come before the progress of hundreds of nodes', async () => {
  const cluster = await new MadeUpNodes(await largeMap({ groups: 9, shards: 9 })).status();
  const jobs = [{ name: 'moves', lastError: { time: Date.now(), message: 'no way' } }];
  const nodes = cluster.nodes.map((node, at) =>
    at === 100 ? { ...node, vitals: { ...node.vitals, jobs } } : { ...node, recordsToDelete: 7 },
  );
  expect(await printed({ ...cluster, nodes })).toContain('the job moves has failed');
});

import { spawnSync } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { type ClusterNode, call, doctorAt, PROGRAM, ProcessCluster, until } from './processes.ts';

const clusters: ProcessCluster[] = [];
afterEach(async () => {
  await Promise.all(clusters.splice(0).map((cluster) => cluster.stop()));
});

async function made(start: Promise<ProcessCluster>): Promise<ProcessCluster> {
  const cluster = await start;
  clusters.push(cluster);
  return cluster;
}

/** The process exited by itself, with one line that says why. */
async function expectRefusal(cluster: ProcessCluster, node: ClusterNode, why: RegExp) {
  const { code, stderr } = await cluster.process(node).finished;
  const lines = stderr.split('\n').filter((line) => line.startsWith('flotilla: '));
  expect(code).toBe(1);
  expect(lines).toHaveLength(1);
  expect(lines[0]).toMatch(why);
}

test.each([0, 2])(
  '[C7] node %i of the list, with its directory wiped, is refused, and the cluster goes on',
  async (i) => {
    const cluster = await made(ProcessCluster.start());
    await cluster.createTable('kept');
    const victim = cluster.nodes[i] as ClusterNode;
    await cluster.process(victim).end('SIGTERM');
    await rm(victim.directory, { recursive: true });
    cluster.startNode(victim);
    await expectRefusal(cluster, victim, /had another data directory/);
    const Item = { pk: { S: `without ${victim.name}` } };
    for (const node of cluster.nodes) {
      if (node === victim) continue;
      const { status } = await call(node.httpPort, 'PutItem', { TableName: 'kept', Item });
      expect(status).toBe(200);
    }
  },
);

test('[C7] nodes whose lists differ say so and end, and nothing is formed', async () => {
  const cluster = await made(ProcessCluster.create());
  const [first, second, third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const reversed = cluster.initialCluster.split(',').reverse().join(',');
  cluster.startNode(first);
  cluster.startNode(second, reversed);
  await expectRefusal(cluster, first, /--initial-cluster differs/);
  await expectRefusal(cluster, second, /--initial-cluster differs/);
  // The same directories form a cluster once the lists agree.
  for (const node of [first, second, third]) cluster.startNode(node);
  await cluster.ready();
});

test('[C7] a node that meets a foreign cluster says so and harms nothing', async () => {
  const cluster = await made(ProcessCluster.start(1));
  await cluster.createTable('kept');
  const [local] = cluster.nodes as [ClusterNode];
  const other = await made(ProcessCluster.create(1));
  const [stranger] = other.nodes as [ClusterNode];
  // The stranger believes that the first cluster's node belongs to its own list.
  const list = `${local.name}x=127.0.0.1:${local.peerPort},${stranger.name}=127.0.0.1:${stranger.peerPort}`;
  other.startNode(stranger, list);
  await expectRefusal(other, stranger, /refuses this node|was expected here|formed already/);
  const { body } = await call(local.httpPort, 'ListTables', {});
  expect(body).toEqual({ TableNames: ['kept'] });
});

test('[C7] a node alone says whom it waits for', async () => {
  const cluster = await made(ProcessCluster.create());
  const [first] = cluster.nodes as [ClusterNode];
  const process = cluster.startNode(first);
  await until('the notice', () => process.stderr.includes('waits for n2, n3 to form the cluster'));
  const { code } = await process.end('SIGTERM');
  expect(code).toBe(0);
});

const ONLY_TOO_FEW_NODES = {
  stdout: expect.stringMatching(/^ok +nodes.*\nwarning +groups.* of 3 replicas\n.*\n$/),
};

test('[C7] a node that once ran alone warns that it ignores --join, and fails the doctor', async () => {
  const cluster = await made(ProcessCluster.create(2));
  const [node, other] = cluster.nodes as [ClusterNode, ClusterNode];
  cluster.startNode(node, `n1=127.0.0.1:${node.peerPort}`);
  await cluster.ready([node]);
  // The node is ready when the controller has a leader, which is before the other groups have theirs.
  await expect.poll(() => doctorAt(node)).toMatchObject(ONLY_TOO_FEW_NODES);
  for (const option of [
    ['--join', `127.0.0.1:${other.peerPort}`],
    ['--initial-cluster', cluster.initialCluster],
  ]) {
    await cluster.process(node).end('SIGTERM');
    const started = cluster.startWith(node, [...cluster.argumentsOf(node, ''), ...option]);
    await cluster.ready([node]);
    const warning = expect.stringContaining(`n1 ignores ${option[0]}: its data directory holds`);
    expect(started.stderr).toEqual(warning);
    expect(await doctorAt(node)).toMatchObject({ code: 1, stdout: warning });
  }
  // The option is no mistake any more once the cluster has had another node.
  cluster.startWith(other, [
    ...cluster.argumentsOf(other, ''),
    '--join',
    `127.0.0.1:${node.peerPort}`,
  ]);
  await cluster.ready();
  await expect.poll(() => doctorAt(node)).toMatchObject(ONLY_TOO_FEW_NODES);
});

test.runIf(spawnSync('unshare', ['--mount', 'true']).status === 0)(
  '[C7] a node whose own name resolves to 127.0.1.1 names that address in its log and to the doctor',
  async () => {
    const cluster = await made(ProcessCluster.create(2));
    const [node, other] = cluster.nodes as [ClusterNode, ClusterNode];
    const hosts = join(dirname(node.directory), 'hosts');
    await writeFile(hosts, '127.0.1.1 db1\n127.0.0.2 db2\n');
    const withHosts = [
      'unshare',
      '--mount',
      'sh',
      '-c',
      'mount --bind "$0" /etc/hosts && exec "$@"',
      hosts,
    ];
    const [own, others] = [`db1:${node.peerPort}`, `db2:${other.peerPort}`];
    const args = [
      ...cluster.argumentsOf(node, `n1=${own},n2=${others}`),
      '--peer',
      own,
      '--insecure',
    ];
    const started = cluster.startWith(node, args, [...withHosts, process.execPath, PROGRAM]);
    await until('it says why it waits', () =>
      started.stderr.includes(`${others}: no process listens`),
    );
    const cause = `only on 127.0.1.1:${node.peerPort}, because the host of --peer ${own} resolves to`;
    expect(started.stderr).toContain(cause);
    const { code, stdout } = await doctorAt(node);
    expect(code).toBe(1);
    for (const part of ['waits for n2', cause, '/etc/hosts']) expect(stdout).toContain(part);
  },
);

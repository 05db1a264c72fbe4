import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  compactAt,
  compactWhenAllowed,
  filesWithSecret,
  fillWithSecrets,
  untilSpread,
} from './compaction.ts';
import { type ClusterNode, call, FlotillaProcess, ProcessCluster, until } from './processes.ts';
import { Writers } from './writers.ts';

/** Starts something on the ports and in the directory of the first node. */
async function withFirst(begin: (cluster: ProcessCluster, first: ClusterNode) => unknown) {
  const cluster = await ProcessCluster.create(2);
  onTestFinished(() => cluster.stop());
  const first = cluster.nodes[0] as ClusterNode;
  begin(cluster, first);
  await cluster.ready([first]);
  return { cluster, first };
}

async function expectErased(
  cluster: ProcessCluster,
  nodes: readonly ClusterNode[],
  names: string[],
) {
  const first = nodes[0] as ClusterNode;
  await cluster.createTable('kept');
  await fillWithSecrets(cluster, 'doomed', 1_000);
  expect(filesWithSecret(first.directory)).not.toEqual([]);
  const writers = new Writers(nodes, 'kept', 3, 'kept');
  await writers.goOn(20);
  await call(first.httpPort, 'DeleteTable', { TableName: 'doomed' });
  const { code, stdout, stderr } = await compactWhenAllowed(first.httpPort, '--json');
  expect(code, stderr).toBe(0);
  expect(JSON.parse(stdout)).toEqual(
    names.map((node) => ({
      node,
      bytesBefore: expect.any(Number),
      bytesAfter: expect.any(Number),
    })),
  );
  await writers.goOn(20);
  const { acknowledged, failures } = await writers.stop();
  expect(failures).toBe(0);
  expect(filesWithSecret(join(first.directory, '..'))).toEqual([]);
  for (const node of nodes) expect(await cluster.lost(node, 'kept', acknowledged)).toEqual([]);
  expect((await cluster.status()).nodes.filter((node) => node.lostDirectory)).toEqual([]);
}

test('[E16] [L7] three nodes are compacted under load, and no file has an item of the deleted table', async () => {
  const cluster = await ProcessCluster.start();
  onTestFinished(() => cluster.stop());
  await expectErased(cluster, cluster.nodes, ['n1', 'n2', 'n3']);
});

test('[E16] a host with two processes is compacted, after a dry run, a wrong name and Ctrl-C', async () => {
  const { cluster, first } = await withFirst((all, node) =>
    all.startWith(node, [
      ...all.argumentsOf(node, `n1=127.0.0.1:${node.peerPort}`),
      '--processes',
      '2',
    ]),
  );
  const port = first.httpPort;
  await untilSpread(cluster, 2);
  const [dry, wrong] = await Promise.all([
    compactAt(port, 'n1', '--dry-run').finished,
    compactAt(port, 'n9').finished,
  ]);
  expect(dry.stdout).toMatch(/^node +file +gain +needs +free\nn1 .*MiB.*\nn1\.2 /);
  expect(wrong).toMatchObject({ code: 1, stderr: 'flotilla: there is no node n9\n' });
  const malformed = await fetch(`http://127.0.0.1:${port}/_flotilla/compactions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: '{"kind": "start-compaction", "node": "n1"}',
  });
  expect(malformed.status).toBe(400);
  expect((await cluster.status()).nodes.filter((node) => node.compaction)).toEqual([]);

  const interrupted = compactAt(port);
  await until('it shows its progress', () => interrupted.stdout.startsWith('n1: '));
  expect((await interrupted.end('SIGINT')).code).toBe(130);
  const phases = (await cluster.status()).nodes.map(({ compaction }) => compaction?.phase);
  expect(phases.filter((phase) => phase && !['done', 'cancelled'].includes(phase))).toEqual([]);
  await expectErased(cluster, [first], ['n1', 'n1.2']);
});

test.each([[[]], [['--memory']]])('[E16] dev %j is compacted', async (more) => {
  const { first } = await withFirst((all, node) =>
    all.startWith(node, [
      'dev',
      '--nodes',
      '1',
      '--port',
      `${node.httpPort}`,
      ...(more.length > 0 ? more : ['--data', node.directory]),
    ]),
  );
  const { code, stdout, stderr } = await compactAt(first.httpPort).finished;
  expect(code, stderr).toBe(0);
  expect(stdout).toMatch(/^n1: compacted from .* to /m);
  const events = new FlotillaProcess([
    'events',
    '--endpoint',
    `http://127.0.0.1:${first.httpPort}`,
  ]);
  expect((await events.finished).stdout).toContain('the compaction is done');
});

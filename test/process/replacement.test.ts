import { rename, rm } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { isWhole } from '../support/status.ts';
import { type ClusterNode, call, ProcessCluster, until } from './processes.ts';

test('[C7] [C18] with one configuration for life, emptied hosts wait, and one takes its own place with fewer processes', async () => {
  const cluster = await ProcessCluster.create(4);
  onTestFinished(() => cluster.stop());
  // The second process of c takes the port of the fourth node.
  const [a, b, c] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const list = [a, b, c].map(({ name, peerPort }) => `${name}=127.0.0.1:${peerPort}`).join(',');
  const join = [a, b, c].map(({ peerPort }) => `localhost:${peerPort}`).join(',');
  const start = (node: ClusterNode, processes = 1, nodes = list) =>
    cluster.startWith(node, [
      ...cluster.argumentsOf(node, nodes),
      ...['--join', join, '--replace-self', '--stop-delay', '0s', '--processes', `${processes}`],
    ]);
  const untilWhole = (nodes: number) =>
    until(`${nodes} nodes have all replicas`, async () => {
      const status = await cluster.status(a);
      return status.level === NEWEST_LEVEL && status.nodes.length === nodes && isWhole(status);
    });
  const untilUnready = ({ httpPort }: ClusterNode, why: string) =>
    until(why, () =>
      fetch(`http://127.0.0.1:${httpPort}/readyz`).then(
        async (response) => (await response.text()).includes(why) && response.status === 503,
        () => false,
      ),
    );
  start(a);
  start(b);
  start(c, 2);
  await cluster.ready([a, b, c]);
  await untilWhole(4);
  await cluster.createTable('kept');
  const Item = { pk: { S: 'key' }, v: { S: 'value' } };
  expect(await call(a.httpPort, 'PutItem', { TableName: 'kept', Item })).toMatchObject({
    status: 200,
  });

  for (const node of [b, c]) {
    await cluster.process(node).end('SIGKILL');
    await rename(node.directory, `${node.directory}.old`);
  }
  start(b);
  start(c, 2);
  for (const node of [b, c]) await untilUnready(node, 'unless a majority of');

  for (const node of [b, c]) await cluster.process(node).end('SIGKILL');
  await rm(b.directory, { recursive: true });
  await rename(`${b.directory}.old`, b.directory);
  // A member ignores a list that does not name it.
  start(b, 1, `other=127.0.0.1:${a.peerPort}`);
  start(c);
  await cluster.ready([a, b, c]);
  await untilWhole(3);
  expect(await cluster.lost(c, 'kept', new Map([['key', 'value']]))).toEqual([]);
  const logs = [a, b].map((node) => cluster.process(node).stderr).join();
  expect(logs).toContain('n3 has been replaced by a node of the same name');

  await cluster.process(c).end('SIGKILL');
  const { code, stderr } = await start({ ...c, directory: `${c.directory}.old` }, 2).finished;
  expect(code).toBe(1);
  expect(stderr).toMatch(/^flotilla: .*was removed from cluster/m);
});

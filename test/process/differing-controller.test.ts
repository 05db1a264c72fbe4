import { expect, onTestFinished, test } from 'vitest';
import { missingVoters } from '../../src/cluster/node/report/voters.ts';
import { type ClusterNode, call, PROGRAM, ProcessCluster, until } from './processes.ts';

/** Gives a process the fault of a bad build: it applies the creation of a table with another time than its peers. */
const FAULT = `const { parse } = JSON;
JSON.parse = (...given) => {
  const value = parse(...given);
  return value?.kind === 'create-table' ? { ...value, createdAt: 1000 } : value;
};`;

test("[S3] a node whose controller's replica differs exits, and its next start rebuilds that replica", async () => {
  const cluster = await ProcessCluster.create();
  onTestFinished(() => cluster.stop());
  const [first, second, wrong] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  for (const node of [first, second]) cluster.startNode(node);
  const preload = `data:text/javascript,${encodeURIComponent(FAULT)}`;
  const faulty = cluster.startNode(wrong, undefined, [
    process.execPath,
    '--import',
    preload,
    PROGRAM,
  ]);
  await cluster.ready();
  await cluster.createTable('ships');
  const { code, stdout, stderr } = await faulty.exited();
  expect(code).not.toBe(0);
  expect(stdout + stderr).toContain('of group 0 on node n3 differs from the majority at map');

  cluster.startNode(wrong);
  await cluster.ready();
  await until('the replica votes again', async () => {
    const [group] = (await cluster.status(wrong)).groups;
    // That nothing is quarantined does not yet mean that the new replica votes.
    return group?.voters.length === 3 && !group.changing && missingVoters(group).length === 0;
  });
  // The controller now needs the rebuilt replica for its majority.
  await cluster.process(second).end('SIGTERM');
  await cluster.createTable('ports');
  const created = async ({ httpPort }: ClusterNode) =>
    Object((await call(httpPort, 'DescribeTable', { TableName: 'ships' })).body['Table'])
      .CreationDateTime;
  expect(await created(wrong)).toBe(await created(first));
  expect(await created(wrong)).toBeGreaterThan(1);
});

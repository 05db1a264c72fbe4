import { readFileSync } from 'node:fs';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { expect, onTestFinished, test } from 'vitest';
import { startCluster, startTrigger, type TriggerOptions } from '../../../src/index.ts';
import { type ClusterNode, ProcessCluster, until } from '../../process/processes.ts';
import { Shell } from '../transfer/support.ts';
import { definitionOf, numberIn } from './scene.ts';

const TableName = 'orders';
const itemOf = (n: number) => ({ TableName, Item: { id: { S: 'a' }, n: { N: `${n}` } } });

/** Runs a trigger until it has caught up. */
async function delivered(options: Omit<TriggerOptions, 'table' | 'handler'>) {
  const [numbers, notices]: [number[], string[]] = [[], []];
  await using trigger = await startTrigger({
    ...options,
    table: TableName,
    handler: ({ Records }) => void numbers.push(...Records.map(numberIn)),
    notice: (message) => notices.push(message),
  });
  await trigger.caughtUp();
  return { numbers, notices: notices.join('\n') };
}

test('[P14] after a total loss, the restore succeeds without checkpoints, and triggers say what they lack', async () => {
  const shell = new Shell();
  const start = async () => {
    const flags = ['--backup-store', shell.path('store'), '--archive-interval', '1s'];
    const cluster = await ProcessCluster.start(1, flags);
    const endpoint = `http://127.0.0.1:${(cluster.nodes[0] as ClusterNode).httpPort}`;
    const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
    const client = new DynamoDB({ endpoint, credentials, region: 'local' });
    onTestFinished(() => client.destroy());
    onTestFinished(() => cluster.stop());
    return { cluster, endpoint, client };
  };
  const lost = await start();
  await lost.client.createTable(definitionOf(TableName));
  await lost.client.putItem(itemOf(1));
  for (const checkpointTable of ['flotilla-triggers', 'own', 'archived'])
    await delivered({ endpoint: lost.endpoint, name: 'mail', checkpointTable });
  const doneAt = Date.now();
  for (const name of ['archived', TableName])
    await until('the table can be restored', async () => {
      const { ContinuousBackupsDescription: backups } = await lost.client.updateContinuousBackups({
        TableName: name,
        PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
      });
      return Number(backups?.PointInTimeRecoveryDescription?.LatestRestorableDateTime) > doneAt;
    });
  await lost.cluster.stop();

  const { endpoint, client } = await start();
  const restored = await shell.run(`flotilla restore --time latest --endpoint ${endpoint}`);
  expect(restored).toMatchObject({ code: 0, stdout: expect.stringContaining('2 tables restored') });
  for (const name of ['flotilla-triggers', 'own'])
    expect(restored.stderr).toContain(`table ${name} is not restored, since its checkpoints`);
  await client.putItem(itemOf(2));
  const mail = { endpoint, name: 'mail' };
  expect(await delivered(mail)).toEqual({ numbers: [2], notices: '' });
  expect(await delivered({ ...mail, checkpointTable: 'own', from: 'latest' })).toEqual({
    numbers: [],
    notices: expect.stringContaining('was restored, and this trigger has no checkpoints'),
  });
  expect(await delivered({ ...mail, checkpointTable: 'archived', from: 'latest' })).toEqual({
    numbers: [2],
    notices: expect.stringContaining('records of orders may be lost'),
  });
});

test('a trigger works with the rights that the manual lists', async () => {
  const [, rows = ''] =
    /^\| on \| actions \|\n.*\n((?:\|.*\n)+)/m.exec(readFileSync('docs/triggers.md', 'utf8')) ?? [];
  const Statement = rows
    .trim()
    .split('\n')
    .map((row) => {
      const [, on = '', actions = ''] = row.split('|');
      const resource = /`(.*)`/.exec(on)?.[1] ?? 'arn:aws:dynamodb:*:*:table/flotilla-triggers';
      const Action = actions.match(/\b[A-Z]\w+/g)?.map((name) => `dynamodb:${name}`);
      return { Effect: 'Allow', Action, Resource: resource.replace('TABLE', TableName) };
    });
  await using cluster = await startCluster({
    nodes: 1,
    tables: [definitionOf(TableName)],
    keys: { mail: { Version: '2012-10-17', Statement } },
  });
  await new DynamoDB(cluster.clientConfig).putItem(itemOf(1));
  const credentials = { accessKeyId: 'mail', secretAccessKey: 'mail' };
  const { endpoint } = cluster.clientConfig;
  expect(await delivered({ endpoint, credentials, name: 'mail' })).toEqual({
    numbers: [1],
    notices: '',
  });
});

import assert from 'node:assert/strict';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { blockWith } from '../support/manual.ts';
import { IMAGE } from './places.ts';
import { sh, until } from './shell.ts';

/** A client of the port that the manual publishes. It resolves when the node responds. */
async function connect(): Promise<DynamoDB> {
  const credentials = { accessKeyId: 'local', secretAccessKey: 'local' };
  const client = new DynamoDB({ endpoint: 'http://127.0.0.1:8000', region: 'local', credentials });
  await until('the node responds', () => client.listTables().then(Boolean, () => false));
  return client;
}

/** Runs a container with this command until `work` is done. */
async function withContainer(run: string, work: (id: string) => Promise<unknown>): Promise<void> {
  const id = (await sh(run)).split('\n').at(-1) as string;
  try {
    await work(id);
  } finally {
    await sh(`docker rm --force --volumes ${id}`);
  }
}

/** The manual's single node keeps an item through a kill, and stops in good order. `dev` can write its data in the image. */
export async function container(): Promise<void> {
  const block = blockWith('installing.md', 'docker run');
  await withContainer(block.slice(block.indexOf('docker run')), async (id) => {
    const [client, Item] = [await connect(), { k: { S: 'kept' } }];
    await client.createTable({
      TableName: 'ships',
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [{ AttributeName: 'k', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'k', AttributeType: 'S' }],
    });
    await client.putItem({ TableName: 'ships', Item });
    await sh(`docker kill ${id} && docker start ${id}`);
    const read = { TableName: 'ships', Key: Item, ConsistentRead: true };
    assert.deepEqual((await (await connect()).getItem(read)).Item, Item);
    await sh(`docker stop ${id}`);
    assert.equal(await sh(`docker inspect --format '{{.State.ExitCode}}' ${id}`), '0');
  });
  await sh('docker volume rm flotilla');
  const dev = `${IMAGE.present} dev --nodes 1 --host 0.0.0.0`;
  await withContainer(`docker run --detach --publish 127.0.0.1:8000:8000 ${dev}`, connect);
}

export async function compose(): Promise<void> {
  const command = 'docker-compose --file deploy/compose/compose.yaml';
  try {
    await sh(`${command} up --wait --pull never`);
    assert.deepEqual((await (await connect()).listTables()).TableNames, ['Ships']);
  } finally {
    await sh(`${command} down --volumes`);
  }
}

import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import {
  type ApiClient,
  BatchWriter,
  clientOn,
  connect,
  type Endpoint,
  isRefusal,
  putOf,
  Unreachable,
} from '../../../src/tools/client/index.ts';

/** A server that gives these responses in turn, and then `{}`. The status 0 closes the connection. */
async function serving(...responses: readonly (readonly [number, string])[]) {
  const requests: IncomingHttpHeaders[] = [];
  const server = createServer((request, response) => {
    const [status, text] = responses[requests.length] ?? [200, '{}'];
    requests.push(request.headers);
    if (status === 0) request.destroy();
    else response.writeHead(status, { location: '/elsewhere' }).end(text);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests };
}

function clientOf(endpoint: Endpoint): ApiClient {
  const client = clientOn(connect(endpoint), {
    pauseMsFirst: 1,
    pauseMsMax: 1,
    attemptsMax: 5,
  });
  onTestFinished(() => client.close());
  return client;
}

const error = (type: string) =>
  [400, JSON.stringify({ __type: `a#${type}`, message: 'no' })] as const;

test('a request names its region and session token, and streams may have their own endpoint', async () => {
  const [tables, streams] = [await serving(), await serving()];
  const client = clientOf({
    endpoint: tables.endpoint,
    streamsEndpoint: streams.endpoint,
    region: 'eu-north-1',
    credentials: { accessKeyId: 'key', secretAccessKey: 'secret', sessionToken: 'token' },
  });
  await client.call('Scan', {});
  await client.call('GetRecords', {});
  const signed = {
    authorization: expect.stringMatching(
      /key\/\d{8}\/eu-north-1\/dynamodb\/.*x-amz-security-token/,
    ),
    'x-amz-security-token': 'token',
  };
  expect(tables.requests).toMatchObject([{ ...signed, 'x-amz-target': 'DynamoDB_20120810.Scan' }]);
  expect(streams.requests).toMatchObject([
    { ...signed, 'x-amz-target': 'DynamoDBStreams_20120810.GetRecords' },
  ]);
});

test('a call is repeated after transient errors, and a refusal says so', async () => {
  const transient = [[0, ''], [502, '<html>'], error('RequestLimitExceeded')] as const;
  const server = await serving(...transient, error('ResourceInUseException'));
  const refusal: unknown = await clientOf(server)
    .call('CreateTable', {})
    .catch((e: unknown) => e);
  expect(isRefusal(refusal, 'ResourceInUse')).toBe(true);
  expect(refusal).toMatchObject({ wasRepeated: true, reason: 'no' });
  expect(server.requests).toHaveLength(4);
});

test('a call is given up after its last attempt, and no redirect is followed', async () => {
  const away = await serving(...Array.from({ length: 9 }, () => [0, ''] as const));
  await expect(clientOf(away).call('Scan', {})).rejects.toBeInstanceOf(Unreachable);
  expect(away.requests).toHaveLength(5);
  const moved = await serving([307, '']);
  await expect(clientOf(moved).call('Scan', {})).rejects.toThrow('Scan: status 307');
  expect(moved.requests).toHaveLength(1);
});

test('[S1] the attempts of a call share an invocation id, and unprocessed writes get a new one', async () => {
  const left = JSON.stringify({ UnprocessedItems: { table: [JSON.parse(putOf('{}'))] } });
  const server = await serving([0, ''], error('ThrottlingException'), [200, left], [200, left]);
  await new BatchWriter(clientOf(server), 'table').write([putOf('{}'), putOf('{}')]);
  const ids = server.requests.map((headers) => headers['amz-sdk-invocation-id']);
  expect(ids.map((id) => ids.indexOf(id))).toEqual([0, 0, 0, 3, 4]);
  expect(server.requests[0]?.authorization).toContain('SignedHeaders=amz-sdk-invocation-id;');
});

test.each([
  ['Scan', { LastEvaluatedKey: { id: { S: 'a' } } }, { ExclusiveStartKey: { id: { S: 'a' } } }],
  ['ListTables', { LastEvaluatedTableName: 'a' }, { ExclusiveStartTableName: 'a' }],
  ['ListStreams', { LastEvaluatedStreamArn: 'a' }, { ExclusiveStartStreamArn: 'a' }],
  [
    'DescribeStream',
    { StreamDescription: { LastEvaluatedShardId: 'a' } },
    { ExclusiveStartShardId: 'a' },
  ],
] as const)('the pages of %s are read to the last one', async (operation, first, cursor) => {
  const inputs: unknown[] = [];
  const send = async (_: string, text: string) => ({
    status: 200,
    text: JSON.stringify(inputs.push(JSON.parse(text)) === 1 ? first : {}),
  });
  const client = clientOn({ send }, { pauseMsFirst: 0, pauseMsMax: 0, attemptsMax: 1 });
  const pages: unknown[] = [];
  for await (const page of client.pages(operation, { Limit: 1 })) pages.push(page);
  expect(inputs).toEqual([{ Limit: 1 }, { Limit: 1, ...cursor }]);
  expect(pages).toHaveLength(2);
});

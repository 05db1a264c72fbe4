import { request } from 'node:http';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { expect, it, onTestFinished } from 'vitest';
import { type ClusterOptions, startCluster } from '../../../src/index.ts';

const authorization =
  'AWS4-HMAC-SHA256 Credential=key/20270101/local/s3/aws4_request, SignedHeaders=host, Signature=0';

async function started(options: ClusterOptions = {}) {
  const cluster = await startCluster({ nodes: 1, ...options });
  onTestFinished(() => cluster.stop());
  const s3 = async (method: string, path: string, body?: string, headers = {}) => {
    const response = await fetch(`${cluster.endpoints[0]}${path}`, {
      method,
      headers: { authorization, ...headers },
      body: body ?? null,
    });
    return `${response.status} ${await response.text()}`;
  };
  return { cluster, s3 };
}

it('lets a test put the objects of an import, and list and get them', async () => {
  const { cluster, s3 } = await started();
  const row = '{"Item":{"pk":{"S":"a"}}}\n';
  expect(await s3('PUT', '/exchange/')).toBe('200 ');
  for (const key of ['in/a%20%26%20b', 'in/c'])
    expect(await s3('PUT', `/exchange/${key}?x-id=PutObject`, row)).toBe('200 ');
  expect(await s3('GET', '/exchange/in/c')).toBe(`200 ${row}`);
  expect(await s3('GET', '/exchange/in')).toMatch(/^404 .*NoSuchKey/);
  expect(await s3('GET', '/exchange/?list-type=2&prefix=in/&max-keys=1')).toMatch(
    /<IsTruncated>true<.*<Key>in\/a &(amp|#38); b<\/Key><Size>26</,
  );
  expect(await s3('GET', '/exchange/?list-type=2&continuation-token=in/a%20%26%20b')).toMatch(
    /<KeyCount>1<.*<IsTruncated>false<.*<Key>in\/c</,
  );
  const client = new DynamoDB(cluster.clientConfig);
  onTestFinished(() => client.destroy());
  await client.importTable({
    S3BucketSource: { S3Bucket: 'exchange' },
    InputFormat: 'DYNAMODB_JSON',
    TableCreationParameters: {
      TableName: 'imported',
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    },
  });
  await expect
    .poll(() => client.scan({ TableName: 'imported' }), { timeout: 30_000 })
    .toMatchObject({ Items: [{ pk: { S: 'a' } }] });
});

it('takes the streams of SDKs, and lists keys as boto3 asks for them', async () => {
  const { s3 } = await started();
  const chunked = {
    'content-encoding': 'aws-chunked',
    'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
    'x-amz-decoded-content-length': '13',
  };
  const body =
    'a;chunk-signature=00\r\n0\r\n3456789\r\n3\r\nabc\r\n0\r\nx-amz-checksum-crc32:0\r\n\r\n';
  for (const broken of ['', 'x', body.slice(0, 25), body.slice(34), `-1\r\n${body}`])
    expect(await s3('PUT', '/exchange/a', broken, chunked)).toMatch(/^400 .*IncompleteBody/);
  expect(await s3('PUT', '/exchange/a%2Bb', body, chunked)).toBe('200 ');
  expect(await s3('GET', '/exchange/a%2Bb')).toBe('200 0\r\n3456789abc');
  expect(await s3('GET', '/exchange?list-type=2&encoding-type=url')).toMatch(
    /<EncodingType>url<.*<KeyCount>1<.*<Key>a%2Bb</,
  );
});

it('leaves requests for DynamoDB alone, and takes no key for a bucket', async () => {
  const { cluster, s3 } = await started();
  const target = {
    'content-type': 'application/x-amz-json-1.0',
    'x-amz-target': 'DynamoDB_20120810.ListTables',
  };
  expect(await s3('POST', '/prefix/', '{}', target)).toMatch(/^200 .*TableNames/);
  const headers = { authorization, host: 'exchange.localhost:8000' };
  const status = await new Promise((resolve) =>
    request(`${cluster.endpoints[0]}/rows.json`, { method: 'PUT', headers }, (response) =>
      resolve(response.resume().statusCode),
    ).end('x'),
  );
  expect(status).toBe(501);
});

it('[P10] [W1] refuses what it cannot do, keys outside the bucket, and foreign pages', async () => {
  const { s3 } = await started();
  for (const response of [
    s3('DELETE', '/exchange/a'),
    s3('POST', '/exchange/a?uploads'),
    s3('PUT', '/exchange/a?tagging', 'x'),
    s3('GET', '/'),
    s3('GET', '/exchange/a', undefined, { range: 'bytes=0-1' }),
    s3('GET', '/exchange/?list-type=2&delimiter=/'),
  ])
    expect(await response).toMatch(/^501 .*NotImplemented/);
  expect(await s3('PUT', '/exchange/..%2F..%2Fbackups', 'x')).toMatch(/^403 /);
  expect(await s3('GET', '/exchange/?list-type=2&prefix=../')).toMatch(/^403 /);
  expect(await s3('PUT', '/exchange/%ff', 'x')).toMatch(/^400 /);
  expect(await s3('PUT', '/exchange/a', 'x', { origin: 'http://site.test' })).toMatch(/^403 /);
  expect(await s3('GET', '/exchange/?list-type=2')).toContain('<KeyCount>0<');
});

it('[Z1] answers nothing to a key whose rights are checked', async () => {
  const { s3 } = await started({ keys: { app: 'read-only' } });
  expect(await s3('PUT', '/exchange/a', 'x')).toMatch(/^403 .*AccessDenied/);
});

import { beforeAll, describe, expect, test } from 'vitest';
import { handle } from '../../src/api/dynamodb/index.ts';
import { NAMED_POLICIES } from '../../src/api/policy/named-policies.ts';
import { utf8 } from '../../src/base/bytes/index.ts';
import type { StreamRecord, World } from '../../src/sim/index.ts';
import { N, S } from '../api/dynamodb/helpers.ts';
import { callerWith } from '../support/policies.ts';
import { STREAM_OFF, StreamApi, streamOn, tableWithKey } from '../support/streams.ts';
import { formedWorld, routerOf } from '../support/world.ts';

let world: World;
let api: StreamApi;

/** With one group, each table has one shard. */
beforeAll(async () => {
  world = await formedWorld(1, { groups: 1, limits: { machine: { journalBlockBytes: 300 } } });
  api = new StreamApi(world);
});

const item = (pk: string, v = '') => ({ pk: S(pk), v: S(v) });
const keysIn = (records: readonly StreamRecord[]) =>
  records.map(({ dynamodb }) => (dynamodb.Keys['pk'] as { S: string }).S);
const eventsIn = (records: readonly StreamRecord[]) => records.map(({ eventName }) => eventName);

async function iterator(
  StreamArn: string,
  ShardIteratorType: string,
  more: object = {},
): Promise<string> {
  const [shard] = await api.shards(StreamArn);
  const parameters = { StreamArn, ShardId: shard?.ShardId, ShardIteratorType, ...more };
  const found = await api.call('GetShardIterator', parameters);
  return found.ShardIterator ?? String(found);
}

const page = (ShardIterator: string, Limit?: number) =>
  api.call('GetRecords', { ShardIterator, Limit });

describe('records', () => {
  test.each([
    ['KEYS_ONLY', false, false, [3, 3, 3]],
    ['NEW_IMAGE', false, true, [8, 9, 3]],
    ['OLD_IMAGE', true, false, [3, 8, 9]],
    ['NEW_AND_OLD_IMAGES', true, true, [8, 14, 9]],
  ])('[Y1] of %s have the images of their view', async (view, hasOld, hasNew, sizes) => {
    const arn = await api.create(view, view);
    await api.put(view, 'a', '1');
    await api.put(view, 'a', '22');
    await api.ok('DeleteItem', { TableName: view, Key: { pk: S('a') } });
    const images = [undefined, item('a', '1'), item('a', '22'), undefined];
    expect(await api.records(arn)).toEqual(
      ['INSERT', 'MODIFY', 'REMOVE'].map((eventName, i) => ({
        eventID: expect.stringMatching(/^[0-9a-f]{32}$/),
        eventName,
        eventVersion: '1.1',
        eventSource: 'aws:dynamodb',
        awsRegion: 'ddblocal',
        dynamodb: {
          ApproximateCreationDateTime: expect.closeTo(
            (world.machine('n1').process?.clock.wall() ?? 0) / 1000,
            -1,
          ),
          SequenceNumber: expect.stringMatching(/^[1-9]\d{34}$/),
          SizeBytes: sizes[i],
          StreamViewType: view,
          Keys: { pk: S('a') },
          OldImage: hasOld ? images[i] : undefined,
          NewImage: hasNew ? images[i + 1] : undefined,
        },
      })),
    );
  });

  test('[Y1] have keys of every type', async () => {
    const made = await api.ok('CreateTable', {
      ...tableWithKey('typed'),
      ...streamOn('KEYS_ONLY'),
      AttributeDefinitions: [
        { AttributeName: 'b"', AttributeType: 'B' },
        { AttributeName: 'n', AttributeType: 'N' },
      ],
      KeySchema: [
        { AttributeName: 'b"', KeyType: 'HASH' },
        { AttributeName: 'n', KeyType: 'RANGE' },
      ],
    });
    const keys = ['-12.5', '0', '1000000'].map((n) => ({ 'b"': { B: 'AP8A' }, n: { N: n } }));
    for (const Item of keys) await api.ok('PutItem', { TableName: 'typed', Item });
    const records = await api.records(made.TableDescription.LatestStreamArn);
    expect(records.map(({ dynamodb }) => dynamodb.Keys)).toEqual(keys);
  });

  test('[Y2] are not left by what changes nothing, fails or is cancelled', async () => {
    const TableName = 'idle';
    const arn = await api.create(TableName);
    const [Key, other] = [{ pk: S('a') }, { pk: S('b') }];
    const first = { ...Key, m: { M: { x: N(1), y: N(2) } }, s: { SS: ['p', 'q'] } };
    const reordered = { s: { SS: ['q', 'p'] }, m: { M: { y: N(2), x: { N: '1.0' } } }, ...Key };
    const swapped = { ...first, m: { M: { x: N(2), y: N(1) } } };
    const failing = { TableName, Key, ConditionExpression: 'attribute_not_exists(pk)' };
    await api.ok('PutItem', { TableName, Item: first });
    await api.ok('PutItem', { TableName, Item: first });
    await api.ok('BatchWriteItem', {
      RequestItems: {
        [TableName]: [{ PutRequest: { Item: reordered } }, { DeleteRequest: { Key: other } }],
      },
    });
    await api.ok('UpdateItem', { TableName, Key, UpdateExpression: 'REMOVE absent' });
    expect(await api.call('DeleteItem', failing)).toBe('ConditionalCheckFailedException');
    const TransactItems = [{ Put: { TableName, Item: other } }, { ConditionCheck: failing }];
    expect(await api.call('TransactWriteItems', { TransactItems })).toBe(
      'TransactionCanceledException',
    );
    expect(eventsIn(await api.records(arn))).toEqual(['INSERT']);
    // The same bytes in another order may be another value.
    await api.ok('PutItem', { TableName, Item: swapped });
    expect(eventsIn(await api.records(arn))).toEqual(['INSERT', 'MODIFY']);
  });

  test('[Y1] [S1] come once of a request that is sent twice', async () => {
    const arn = await api.create('retried');
    const again = new StreamApi(world, 'n2', {
      invocationId: 'a'.repeat(32),
      attempt: 'attempt=2',
    });
    const add = {
      TableName: 'retried',
      Key: { pk: S('a') },
      UpdateExpression: 'ADD n :n',
      ExpressionAttributeValues: { ':n': N(1) },
    };
    await again.ok('UpdateItem', add);
    await again.ok('UpdateItem', add);
    expect(eventsIn(await api.records(arn))).toEqual(['INSERT']);
  });

  test('[Y1] of expired items have the identity of the service', async () => {
    const TableName = 'expiring';
    const arn = await api.create(TableName);
    await api.ok('UpdateTimeToLive', {
      TableName,
      TimeToLiveSpecification: { Enabled: true, AttributeName: 'ends' },
    });
    const Item = { pk: S('a'), ends: N(Math.floor(routerOf(world, 'n1').streams.now() / 1000)) };
    await api.ok('PutItem', { TableName, Item });
    await world.run(5_000);
    const [put, expired] = await api.records(arn);
    expect(put).not.toHaveProperty('userIdentity');
    expect(expired).toMatchObject({
      eventName: 'REMOVE',
      userIdentity: { Type: 'Service', PrincipalId: 'dynamodb.amazonaws.com' },
      dynamodb: { OldImage: Item },
    });
  });

  test('[Y6] come in pages of 1 MB at most', async () => {
    const arn = await api.create('large');
    for (const v of 'abcd') await api.put('large', 'a', v.repeat(200_000));
    const first = await page(await iterator(arn, 'TRIM_HORIZON'));
    expect(first.Records).toHaveLength(3);
    expect((await page(first.NextShardIterator)).Records).toHaveLength(1);
  });
});

describe('iterators', () => {
  const KEYS = Array.from({ length: 40 }, (_, i) => `key ${i}`);
  let arn: string;
  let records: StreamRecord[];

  beforeAll(async () => {
    arn = await api.create('read');
    for (const [i, key] of KEYS.entries()) {
      await api.put('read', key);
      if (i % 3 === 0) await world.run(1_000);
    }
    records = await api.records(arn);
  });

  test.each([1, 7, 1_000])('[Y6] go on where a page of %i has ended', async (limit) => {
    const read: StreamRecord[] = [];
    let next = await page(await iterator(arn, 'TRIM_HORIZON'), limit);
    for (; next.Records.length > 0; next = await page(next.NextShardIterator, limit)) {
      expect(next.Records).toHaveLength(Math.min(limit, KEYS.length - read.length));
      read.push(...next.Records);
    }
    expect(keysIn(read)).toEqual(KEYS);
    expect(next).toEqual({ Records: [], NextShardIterator: expect.any(String) });
  });

  test('[Y6] begin at and after each sequence number, and at each time', async () => {
    for (const [i, { dynamodb }] of records.entries()) {
      const { SequenceNumber, ApproximateCreationDateTime: Timestamp } = dynamodb;
      const from = async (type: string, place: object) =>
        (await page(await iterator(arn, type, place))).Records;
      expect(await from('AT_SEQUENCE_NUMBER', { SequenceNumber })).toEqual(records.slice(i));
      expect(await from('AFTER_SEQUENCE_NUMBER', { SequenceNumber })).toEqual(records.slice(i + 1));
      expect(await from('AT_TIMESTAMP', { Timestamp })).toEqual(
        records.filter((one) => one.dynamodb.ApproximateCreationDateTime >= Timestamp),
      );
    }
    expect(
      (await page(await iterator(arn, 'AT_TIMESTAMP', { Timestamp: -1e300 }))).Records,
    ).toEqual(records);
  });

  test('[Y6] at LATEST give only later changes, on every node as soon as it has acknowledged them', async () => {
    const own = await api.create('latest');
    await api.put('latest', 'earlier');
    let ShardIterator = await iterator(own, 'LATEST');
    for (let i = 0; i < 12; i++) {
      const node = new StreamApi(world, `n${1 + (i % 3)}`);
      const TransactItems = ['a', 'b'].map((pk) => ({
        Put: { TableName: 'latest', Item: item(pk, `${i}`) },
      }));
      if (i % 2 === 0) await node.ok('TransactWriteItems', { TransactItems });
      else for (const pk of ['a', 'b']) await node.put('latest', pk, `${i}`);
      const found = await node.ok('GetRecords', { ShardIterator });
      expect(keysIn(found.Records).sort()).toEqual(['a', 'b']);
      ShardIterator = found.NextShardIterator;
    }
  });

  test('are refused for places that make no sense', async () => {
    const SequenceNumber = records[0]?.dynamodb.SequenceNumber ?? '';
    const beyond = `${SequenceNumber.slice(0, 20)}99999${SequenceNumber.slice(25)}`;
    const requests: [string, object][] = [
      ['AT_SEQUENCE_NUMBER', {}],
      ['AT_TIMESTAMP', {}],
      ['LATEST', { SequenceNumber }],
      ['TRIM_HORIZON', { Timestamp: 1 }],
      ['AT_TIMESTAMP', { Timestamp: 1e300 }],
      ['AT_SEQUENCE_NUMBER', { SequenceNumber: 'x'.repeat(35) }],
      ['AT_SEQUENCE_NUMBER', { SequenceNumber: `${SequenceNumber.slice(0, -4)}9999` }],
      ['AFTER_SEQUENCE_NUMBER', { SequenceNumber: beyond }],
      ['OLDEST', {}],
    ];
    for (const [type, more] of requests)
      expect(await iterator(arn, type, more), type).toBe('ValidationException');
    const ShardId = `shardId-${'0'.repeat(20)}-00000000`;
    expect(await iterator(arn, 'LATEST', { ShardId })).toBe('ResourceNotFoundException');
    expect(await iterator(arn, 'LATEST', { StreamArn: `${arn}1` })).toBe(
      'ResourceNotFoundException',
    );
    const good = await iterator(arn, 'LATEST');
    for (const bad of ['x', good.slice(0, -1), good.replace('|40|', '|39|')])
      expect(await page(bad)).toBe('ValidationException');
    expect(await page(good, 1_001)).toBe('ValidationException');
    expect(
      await api.call('DescribeStream', { StreamArn: arn, ShardFilter: { Type: 'CHILD_SHARDS' } }),
    ).toBe('ValidationException');
  });

  test('expire after 15 minutes', async () => {
    const old = await iterator(arn, 'TRIM_HORIZON');
    const pass = async (minutes: number) => {
      for (const machine of world.machines) machine.wallErrorMs += (minutes - 1.1) * 60_000;
      await world.run(66_000);
    };
    await pass(14);
    const { NextShardIterator } = await page(old, 1);
    await pass(1.2);
    expect(await page(old)).toBe('ExpiredIteratorException');
    expect((await page(NextShardIterator)).Records).toEqual(records.slice(1));
  });
});

describe('a stream', () => {
  test('[Y4] can be used when UpdateTable returns, and be read to its end when it is disabled or its table is deleted', async () => {
    const TableName = 'switched';
    await api.ok('CreateTable', tableWithKey(TableName));
    await api.put(TableName, 'before');
    const enable = async (view: string) =>
      (await api.ok('UpdateTable', { TableName, ...streamOn(view) })).TableDescription
        .LatestStreamArn;
    const first = await enable('KEYS_ONLY');
    await api.put(TableName, 'first');
    expect(first).toMatch(
      /^arn:aws:dynamodb:ddblocal:0{12}:table\/switched\/stream\/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}$/,
    );
    expect(await api.describe(first.replace('ddblocal', 'eu-west-1'))).toEqual({
      StreamArn: first,
      StreamLabel: first.split('/').at(-1),
      StreamStatus: 'ENABLED',
      StreamViewType: 'KEYS_ONLY',
      CreationRequestDateTime: Date.parse(`${first.split('/').at(-1)}Z`) / 1000,
      TableName,
      KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
      Shards: [
        {
          ShardId: expect.stringMatching(/^shardId-\d{20}-[0-9a-f]{8}$/),
          SequenceNumberRange: { StartingSequenceNumber: expect.any(String) },
        },
      ],
    });
    await api.ok('UpdateTable', { TableName, ...STREAM_OFF });
    await api.put(TableName, 'between');
    const { Table } = await api.ok('DescribeTable', { TableName });
    expect([Table.LatestStreamArn, Table.StreamSpecification]).toEqual([first, undefined]);
    const second = await enable('NEW_IMAGE');
    await api.put(TableName, 'second');
    await api.ok('DeleteTable', { TableName });
    const third = await api.create(TableName);
    for (const [arn, key] of [
      [first, 'first'],
      [second, 'second'],
    ] as const) {
      const { StreamStatus, Shards } = await api.describe(arn);
      const SequenceNumber = Shards[0]?.SequenceNumberRange.EndingSequenceNumber;
      const all = await page(await iterator(arn, 'TRIM_HORIZON'));
      expect([StreamStatus, keysIn(all.Records), all.NextShardIterator]).toEqual([
        'DISABLED',
        [key],
        undefined,
      ]);
      expect(await page(await iterator(arn, 'LATEST'))).toEqual({ Records: [] });
      expect(await page(await iterator(arn, 'AFTER_SEQUENCE_NUMBER', { SequenceNumber }))).toEqual({
        Records: [],
      });
    }
    const list = (more: object) => api.ok('ListStreams', { TableName, ...more });
    const two = await list({ Limit: 2 });
    const rest = await list({ Limit: 2, ExclusiveStartStreamArn: two.LastEvaluatedStreamArn });
    expect([...two.Streams, ...rest.Streams].map(({ StreamArn }) => StreamArn)).toEqual([
      third,
      second,
      first,
    ]);
    expect(rest.LastEvaluatedStreamArn).toBeUndefined();
  });

  test('is named in the trail of each operation, for the audit log', async () => {
    const StreamArn = await api.create('audited');
    const ShardId = (await api.shards(StreamArn))[0]?.ShardId;
    const ShardIterator = await iterator(StreamArn, 'LATEST');
    const body = utf8(
      JSON.stringify({ StreamArn, ShardId, ShardIteratorType: 'LATEST', ShardIterator }),
    );
    const context = { database: routerOf(world, 'n1'), address: '', isAudited: true };
    for (const name of ['ListStreams', 'DescribeStream', 'GetShardIterator', 'GetRecords']) {
      const { error, trail } = await world.settle(
        handle({ target: `DynamoDBStreams_20120810.${name}`, body }, context),
      );
      const resource = name === 'ListStreams' ? '*' : StreamArn.replace('ddblocal', 'local');
      expect([error, trail?.resources]).toEqual([
        undefined,
        new Map([[resource, new Set([name])]]),
      ]);
    }
  });

  test('[Z2] is read only with rights to it, which hold for every request and outlast the table', async () => {
    const TableName = 'guarded';
    const table = `arn:aws:dynamodb:local:000000000000:table/${TableName}`;
    const document = (statement: object) =>
      JSON.stringify({
        Version: '2012-10-17',
        Statement: [{ Effect: 'Allow', Action: 'dynamodb:*', ...statement }],
      });
    const as = (name: string, text = '') =>
      new StreamApi(world, 'n2', { caller: { ...callerWith(name), policies: [text] } });
    const arn = await api.create(TableName);
    await api.put(TableName, 'a');
    const ShardIterator = await iterator(arn, 'TRIM_HORIZON');
    const ShardId = (await api.shards(arn))[0]?.ShardId;
    const allowed = async (caller: StreamApi) => {
      const responses = [
        await caller.call('DescribeStream', { StreamArn: arn }),
        await caller.call('GetShardIterator', {
          StreamArn: arn,
          ShardId,
          ShardIteratorType: 'LATEST',
        }),
        await caller.call('GetRecords', { ShardIterator }),
      ];
      return responses.filter((response) => String(response) !== 'AccessDeniedException').length;
    };
    const reader = as('reader', NAMED_POLICIES.get('read-only'));
    const ofTable = as('table', document({ Resource: table }));
    const Condition = { 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': ['a'] } };
    expect(await allowed(reader)).toBe(3);
    expect(await allowed(as('stream', document({ Resource: `${table}/stream/*` })))).toBe(3);
    expect(await allowed(as('exact', document({ Resource: arn })))).toBe(3);
    expect(await allowed(ofTable)).toBe(0);
    expect(await allowed(as('tenant', document({ Resource: `${table}*`, Condition })))).toBe(0);
    expect(await ofTable.call('DescribeStream', { StreamArn: `${arn}1` })).toBe(
      'AccessDeniedException',
    );
    expect(await ofTable.call('ListStreams', {})).toBe('AccessDeniedException');
    const deny = {
      Effect: 'Deny',
      Principal: '*',
      Action: 'dynamodb:GetRecords',
      Resource: `${table}/*`,
    };
    await api.ok('PutResourcePolicy', { ResourceArn: table, Policy: document(deny) });
    await world.run(100);
    expect(await allowed(reader)).toBe(2);
    await api.ok('DeleteTable', { TableName });
    await world.run(100);
    expect(await allowed(reader)).toBe(2);
  });
});

// The requests that the data screens compose, sent to a real node without a browser.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Language, type Request, snippetOf } from '../../console/src/data/code/snippets.ts';
import { NEW_FILTER, queryOf, requestOf, searchIn } from '../../console/src/data/items/search.ts';
import { deleteRequest, updateRequest } from '../../console/src/data/items/writes.ts';
import { type StreamCall, StreamReader } from '../../console/src/data/stream/reader.ts';
import { keyRulesOf, type TableDescription } from '../../console/src/data/tables/description.ts';
import { checkFile, importFile } from '../../console/src/data/transfer/import.ts';
import { fromWire } from '../../console/src/data/values/wire.ts';
import { until } from '../process/processes.ts';
import { EVERY_TYPE, Site, type Wire } from './site.ts';

let site: Site;
let table: TableDescription;

const send = <T = Wire>({ operation, input }: Request) => site.call<T>(operation, input);
const describeTable = async (TableName: string) =>
  (await site.call<{ Table: TableDescription }>('DescribeTable', { TableName })).Table;

beforeAll(async () => {
  site = await Site.start();
  await site.cluster.createTable('search', true);
  const items = {
    a: { n: { N: '1' }, s: { S: 'x, y' }, ...EVERY_TYPE },
    b: { n: { N: '2' }, s: { S: 'xz' }, m: { M: { l: { L: [{ N: '7' }] } } } },
    c: { n: { N: '10' } },
  };
  for (const [sk, rest] of Object.entries(items)) {
    const Item = { pk: { S: 'p' }, sk: { S: sk }, ...rest };
    await site.call('PutItem', { TableName: 'search', Item });
  }
  table = await describeTable('search');
});
afterAll(() => site.cluster.stop());

describe('a search', () => {
  async function found(parameters: Record<string, string>): Promise<string> {
    const search = searchIn(new URLSearchParams({ consistent: 'true', ...parameters }));
    expect(searchIn(new URLSearchParams(queryOf(search)))).toEqual(search);
    const { Items } = await send<{ Items: { sk: { S: string } }[] }>(requestOf(table, search));
    return Items.map(({ sk }) => sk.S).join('');
  }

  test.each([
    [['n', 'N', '=', '2.0'], 'b'],
    [['n', 'N', '<>', '2'], 'ac'],
    [['n', 'N', '<', '2'], 'a'],
    [['n', 'N', '<=', '2'], 'ab'],
    [['n', 'N', '>', '2'], 'c'],
    [['n', 'N', '>=', '2'], 'bc'],
    [['n', 'N', 'between', '2', '10'], 'bc'],
    [['n', 'N', 'in', '1, 10'], 'ac'],
    [['s', 'S', 'in', '"x, y" , q'], 'a'],
    [['s', 'S', 'begins_with', 'xz'], 'b'],
    [['numbers', 'N', 'contains', '9007199254740993'], 'a'],
    [['s', 'S', 'not_contains', 'z'], 'ac'],
    [['s', 'S', 'exists'], 'ab'],
    [['s', 'S', 'not_exists'], 'c'],
    [['m', 'S', 'type', 'M'], 'b'],
    [['s', 'size', '>', '2'], 'a'],
    [['m.l[0]', 'N', '=', '7'], 'b'],
    [['"a.b"', 'S', '=', 'dotted'], 'a'],
    [['bytes', 'B', '=', 'AP+A'], 'a'],
    [['yes', 'BOOL', '=', 'true'], 'a'],
    [['nothing', 'NULL', '='], 'a'],
    [['strings', 'JSON', '=', '{"$set": ["a", "1"]}'], 'a'],
  ])('filters by %j', async (filter, expected) => {
    expect(await found({ filters: JSON.stringify([filter]) })).toBe(expected);
  });

  test('combines filters, and takes a range of the sort key in either order', async () => {
    const filters = '[["n","N","=","10"],["s","S","=","xz"]]';
    expect(await found({ filters })).toBe('');
    expect(await found({ filters, match: 'any' })).toBe('bc');
    const keys = '[["=","p"],["between","b","c"]]';
    expect(await found({ mode: 'query', keys, order: 'descending' })).toBe('cb');
    expect(await found({ mode: 'query', keys: '[["=","p"],[">",""]]' })).toBe('abc');
    expect(await found({ filters: '{"damaged', keys: '[1]' })).toBe('abc');
  });

  test('says what is wrong with its form', () => {
    const scan = searchIn(new URLSearchParams());
    const withFilter = (changes: object) => () =>
      requestOf(table, { ...scan, filters: [{ ...NEW_FILTER, ...changes }] });
    expect(() => requestOf(table, { ...scan, mode: 'query' })).toThrow('partition key pk');
    expect(withFilter({})).toThrow('the name of an attribute');
    expect(withFilter({ path: 'a[x]' })).toThrow('is not a path');
    expect(withFilter({ path: 'n', type: 'N', value: '1,5' })).toThrow('must be a number');
  });
});

describe('a save', () => {
  const place = { table: 'saves', keyNames: ['pk'] };
  const set = (pk: string, name: string, S: string) =>
    site.call('UpdateItem', {
      TableName: 'saves',
      Key: { pk: { S: pk } },
      AttributeUpdates: { [name]: { Value: { S } } },
    });
  beforeAll(() => site.table('saves'));

  test('guards and changes each attribute of an item that is too wide for an expression', async () => {
    const wide = (S: string) => ({
      pk: { S: 'wide' },
      ...Object.fromEntries(Array.from({ length: 3_000 }, (_, i) => [`a${i}`, { S }])),
    });
    await site.call('PutItem', { TableName: 'saves', Item: wide('old') });
    const request = updateRequest(place, fromWire(wide('old')), fromWire(wide('new')));
    await set('wide', 'a2999', 'x');
    await expect(send(request)).rejects.toThrow('ConditionalCheckFailed');
    await set('wide', 'a2999', 'old');
    await send(request);
    expect(await site.item('saves', 'wide')).toEqual(wide('new'));
  });

  test('keeps an attribute that was added meanwhile, and overwrites or revives nothing', async () => {
    const pk = { S: 'narrow' };
    const loaded = fromWire({ pk, old: { S: 'old' } });
    const edited = (name: string) => fromWire({ pk, [name]: { S: 'mine' } });
    await set('narrow', 'old', 'old');
    await set('narrow', 'added', 'theirs');
    await expect(send(updateRequest(place, loaded, edited('added')))).rejects.toThrow(
      'Conditional',
    );
    await send(updateRequest(place, loaded, edited('__proto__')));
    const now = { pk, added: { S: 'theirs' }, ['__proto__']: { S: 'mine' } };
    expect(fromWire((await site.item('saves', 'narrow')) ?? {})).toEqual(fromWire(now));
    await expect(send(deleteRequest(place, loaded))).rejects.toThrow('Conditional');
    await send(deleteRequest(place, fromWire(now)));
    const accepted = updateRequest(place, loaded, edited('other'), fromWire(now));
    await expect(send(accepted)).rejects.toThrow('Conditional');
  });
});

describe.each(['cli', 'javascript', 'python'] as const)('the code for %s', (language) => {
  const PROGRAMS: Record<Language, readonly [string, ...string[]]> = {
    cli: ['sh', '-c'],
    javascript: [process.execPath, '--input-type=module', '--eval'],
    python: ['/usr/bin/python3', '-c'],
  };

  test('writes every type, queries, and runs a statement', async () => {
    const [program, ...args] = PROGRAMS[language];
    // Debian's CLI comes first, since it has version 2.
    const PATH = `/usr/bin:${process.env['PATH']}`;
    const env = { PATH, AWS_EC2_METADATA_DISABLED: 'true', AWS_PAGER: '' };
    const output = async (file: string, all: string[]) =>
      (await promisify(execFile)(file, all, { env })).stdout;
    const run = (request: Request) => {
      const target = { endpoint: site.origin, region: 'local', requiresKeys: false };
      const code = snippetOf(language, request, target);
      return output(program, [...args, code]);
    };
    const TableName = `-${language}`;
    await site.table(TableName);
    // Version 1 of the CLI takes binary values as raw text, and the console says so.
    const isOld =
      language === 'cli' && (await output('aws', ['--version'])).startsWith('aws-cli/1');
    const { bytes: _, binaries: __, ...withoutBytes } = EVERY_TYPE;
    const Item = { pk: { S: 'a' }, ...(isOld ? withoutBytes : EVERY_TYPE) };
    const query = 'mode=query&keys=[["=","p"]]&filters=[["n","N","=","2"]]&order=descending';
    const Statement = `SELECT s\tFROM "search" WHERE pk = 'p' AND sk = 'b'`;
    const [, queried, selected] = await Promise.all([
      run({ operation: 'PutItem', input: { TableName, Item } }),
      run(requestOf(table, searchIn(new URLSearchParams(`${query}&consistent=true`)))),
      run({ operation: 'ExecuteStatement', input: { Statement } }),
    ]);
    expect(await site.item(TableName, 'a')).toEqual(Item);
    expect(queried).toContain('xz');
    expect(queried).not.toContain('x, y');
    expect(selected).toContain('xz');
  });
});

test('an import reads gzip, reports bad rows, and keeps the last row of a key', async () => {
  await site.table('imported');
  const rows = Array.from({ length: 250 }, (_, i) => `{"pk": "k${i % 120}", "row": ${i}}`);
  const packed = gzipSync([...rows, '{"row": 1}'].join('\n'));
  const file = new File([packed], 'rows.jsonl.gz');
  const { signal } = new AbortController();
  const choices = { keys: keyRulesOf(await describeTable('imported')) };
  const checked = await checkFile(file, choices, signal, () => {});
  expect(checked).toMatchObject({ good: 250, duplicates: 130, bad: 1, problems: [{ line: 251 }] });
  const write = async (requests: readonly object[]) => {
    for (let at = 0; at < requests.length; at += 25)
      await site.call('BatchWriteItem', {
        RequestItems: { imported: requests.slice(at, at + 25) },
      });
  };
  await importFile(file, checked.options, signal, write, () => {});
  expect(await site.item('imported', 'k9')).toMatchObject({ row: { N: '249' } });
  expect(await site.item('imported', 'k10')).toMatchObject({ row: { N: '130' } });
  const cut = new File([packed.subarray(0, -20)], file.name);
  await expect(checkFile(cut, choices, signal, () => {})).rejects.toThrow('decompressed');
});

test('the reader of a stream follows a split, and has each change once and in order', async () => {
  const TableName = 'streamed';
  await site.table(TableName);
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' };
  await site.call('UpdateTable', { TableName, StreamSpecification });
  const call: StreamCall = async <T>(operation: string, input: object) => {
    const headers = {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDBStreams_20120810.${operation}`,
    };
    const response = await fetch(site.origin, {
      method: 'POST',
      headers,
      body: JSON.stringify(input),
    });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as T;
  };
  const StreamArn = (await describeTable(TableName)).LatestStreamArn ?? '';
  const stream = async () => {
    type Output = { StreamDescription: { StreamStatus: string; Shards: unknown[] } };
    return (await call<Output>('DescribeStream', { StreamArn })).StreamDescription;
  };
  await until('the stream is enabled', async () => (await stream()).StreamStatus === 'ENABLED');
  const keys = [...'abcdefghijkl'];
  const writeAll = (N: string) =>
    Promise.all(
      keys.map((S) => site.call('PutItem', { TableName, Item: { pk: { S }, n: { N } } })),
    );
  await writeAll('0');
  const reader = new StreamReader(call, StreamArn, 'LATEST');
  const seen = new Map<string, string>();
  const poll = () =>
    reader.poll((records) => {
      for (const { dynamodb } of records) {
        const { pk, n } = dynamodb.NewImage as { pk: { S: string }; n: { N: string } };
        seen.set(pk.S, (seen.get(pk.S) ?? '') + n.N);
      }
    });
  await poll();
  await writeAll('1');

  const before = (await stream()).Shards.length;
  const status = await fetch(`${site.origin}/_flotilla/status?table=${TableName}`);
  const { tables } = (await status.json()) as { tables: [{ shards: [{ id: number }] }] };
  const split = await fetch(`${site.origin}/_flotilla/commands`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ kind: 'split-shard', shard: tables[0].shards[0].id }),
  });
  expect(await split.json()).toMatchObject({ outcome: 'done' });
  await until('the shard has children', async () => (await stream()).Shards.length > before);
  await writeAll('2');
  await until('all changes are read', async () => {
    await poll();
    return keys.every((key) => seen.get(key)?.endsWith('2'));
  });
  expect([...seen.values()]).toEqual(keys.map(() => '12'));
});

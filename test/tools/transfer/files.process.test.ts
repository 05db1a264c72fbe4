import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Cluster, startCluster } from '../../../src/index.ts';
import type { ApiClient } from '../../../src/tools/client/index.ts';
import { until } from '../../process/processes.ts';
import { blockWith } from '../../support/manual.ts';
import { EVERY_TYPE } from '../formats/samples.ts';
import { clientOf, itemsIn, messagesIn, proxyTo, Shell, type Typed } from './support.ts';

let cluster: Cluster;
let client: ApiClient;
let endpoint: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
  ({ endpoint } = cluster.clientConfig);
  client = clientOf({ endpoint });
});
afterAll(async () => {
  client.close();
  await cluster.stop();
});

const shellOf = (at = endpoint) => new Shell({ FLOTILLA_ENDPOINT: at });
const linesOf = (items: readonly object[]) =>
  items.map((item) => `${JSON.stringify(item)}\n`).join('');

test('the first commands of the manual work as pasted', async () => {
  const shell = shellOf();
  const { code, stdout } = await shell.run(blockWith('import-export.md', 'cat > ships.csv'));
  expect(code).toBe(0);
  expect(stdout).toContain('imported 2 items into ships');
  expect((await itemsIn(client, 'ships')).get('Vasa')).toMatchObject({
    zip: { S: '00123' },
    tons: { N: '1210.5' },
  });
  expect(readFileSync(shell.path('copy.csv'), 'utf8')).toContain("Vasa,false,1210.5,'00123\r\n");
});

test('[M2] every type, the longest key and items of 400 KB come back from an export', async () => {
  const shell = shellOf();
  const large = Array.from({ length: 6 }, (_, i) => ({
    id: { S: `${i + 10}` },
    t: { S: `${i % 10}`.repeat(409_595) },
  }));
  const items: Typed[] = [
    EVERY_TYPE,
    { id: { S: 'é'.repeat(1_024) }, t: { S: '\u0001'.repeat(20_000) } },
    ...large,
  ];
  writeFileSync(
    shell.path('items.json'),
    JSON.stringify({ Items: items, Count: items.length }, null, 2),
  );
  const done = await shell.run(`flotilla import items.json --table first --create id
    flotilla export first --format aws --output dump
    flotilla import dump --table second --create id
    flotilla export second --format ion | gzip -1 | flotilla import - --table third --create id`);
  expect(done).toMatchObject({ code: 0 });
  expect(await itemsIn(client, 'third')).toEqual(
    new Map(items.map((item) => [Object(item['id']).S, item])),
  );

  const altered = await shell.run(
    'echo | gzip >> dump/data/000000.json.gz; flotilla import dump --table fourth --create id',
  );
  expect(altered).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('its checksum is not that in the manifest'),
  });
  expect((await client.call('ListTables', {}))['TableNames']).not.toContain('fourth');

  // [M5] The limit on the size of files stands for a full disk.
  const full = await shell.run(
    'echo old > out.json; ulimit -f 500; flotilla export first --output out.json',
  );
  expect(full.code).toBe(1);
  expect(messagesIn(full)).toMatch(/^flotilla: cannot write .*out\.json.*\n$/);
  expect(readFileSync(shell.path('out.json'), 'utf8')).toBe('old\n');
  expect(readdirSync(shell.directory).sort()).toEqual(['dump', 'items.json', 'out.json']);
});

test('[M3] bad rows and duplicate keys keep everything out, unless the user decides', async () => {
  const shell = shellOf();
  writeFileSync(shell.path('a.csv'), 'id,n\n1,1\nx,2\n1.0,3\n2,4\n01,5\n');
  const command = 'flotilla import a.csv --table numbers --create id:N --json';
  const refused = await shell.run(command);
  expect(refused.code).toBe(1);
  expect(JSON.parse(refused.stdout)).toMatchObject({
    outcome: 'refused',
    rows: 5,
    imported: 0,
    bad: 1,
    duplicates: 2,
  });
  expect(refused.stderr).toContain('a.csv: line 4: the key is the same as in line 2');
  expect((await client.call('ListTables', {}))['TableNames']).not.toContain('numbers');
  for (const [kept, n, lines] of [
    ['first', '1', [3, 4, 6]],
    ['last', '5', [3, 2, 4]],
  ] as const) {
    const done = await shell.run(
      `${command} --skip-bad-rows --duplicates ${kept} --report report --overwrite`,
    );
    expect(JSON.parse(done.stdout)).toMatchObject({ outcome: 'imported', imported: 2 });
    const key = { TableName: 'numbers', Key: { id: { N: '1' } } };
    expect(await client.call('GetItem', key)).toMatchObject({ Item: { n: { N: n } } });
    const report = readFileSync(shell.path('report'), 'utf8').trim().split('\n');
    expect(report.map((line) => JSON.parse(line).line)).toEqual(lines);
  }
});

test('[M4] an import gets through throttling, a target that is away, SIGKILL and a refused row', async () => {
  let mode: 'leaving' | 'slow' | 'throttling' = 'leaving';
  let batches = 0;
  const saved = () =>
    JSON.parse(readFileSync(shell.path('flotilla-import-many.json'), 'utf8')).rows as number;
  let savedFirst = 0;
  let slowUntil: number | undefined;
  const throttled = { error: 'ProvisionedThroughputExceededException' };
  const takingOnly = (count: number, writes: Typed[]) => ({
    input: { RequestItems: { many: writes.slice(0, count) } },
    adding: { UnprocessedItems: { many: writes.slice(count) } },
  });
  const at = await proxyTo(endpoint, async (operation, input) => {
    if (operation !== 'BatchWriteItem') return 'pass';
    const writes = Object(input['RequestItems']).many as Typed[];
    const first = Number(/item (\d+)/.exec(JSON.stringify(writes))?.[1]);
    if (mode === 'leaving') return first < 500 ? 'pass' : 'close';
    if (mode === 'slow') {
      // Progress is saved when rows are done and a second has passed. However fast the machine is, this run gets no further than row 1000.
      if (first >= 1_000) return 'hold';
      slowUntil ??= performance.now() + 1_000;
      return performance.now() < slowUntil ? throttled : 'pass';
    }
    expect(first).toBeGreaterThan(savedFirst);
    if (JSON.stringify(writes).includes('"item 1777"')) return { error: 'ValidationException' };
    if (++batches % 5 === 0) return throttled;
    if (writes.length < 20) return 'pass';
    return takingOnly(10, writes);
  });
  const shell = shellOf(at);
  writeFileSync(
    shell.path('many.jsonl'),
    linesOf(Array.from({ length: 2_000 }, (_, n) => ({ id: `item ${n}`, n }))),
  );
  const command = 'exec flotilla import many.jsonl --table many --create id';
  const away = await shell.run(`${command} --patience 1s`);
  expect(away).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/no node answers.*resumes the import\n$/),
  });
  savedFirst = saved();
  expect(savedFirst).toBe(500);

  mode = 'slow';
  const killed = shell.start(command);
  await until('more progress', () => saved() > savedFirst);
  await killed.end('SIGKILL');

  mode = 'throttling';
  const resumedAfter = saved();
  const last = await shell.run(`${command} --json`);
  expect(last.code).toBe(1);
  const problems = [{ kind: 'bad', line: 1_778 }];
  expect(JSON.parse(last.stdout)).toMatchObject({
    outcome: 'partial',
    imported: 1_999,
    resumedAfter,
    problems,
  });
  expect((await itemsIn(client, 'many')).size).toBe(1_999);
  expect(existsSync(shell.path('flotilla-import-many.json'))).toBe(false);
});

test('[M4] an import names an empty file, and does not read its own progress and report', async () => {
  const shell = shellOf();
  writeFileSync(shell.path('a.json'), '{"id":"a"}');
  writeFileSync(shell.path('empty.json'), '');
  for (const name of ['flotilla-import-own.json', 'flotilla-import-own.json.new', 'report.json'])
    writeFileSync(shell.path(name), '{"format":"flotilla-import-1"}');
  const done = await shell.run(
    'flotilla import . flotilla-*.json --table own --create id --report report.json',
  );
  expect(done).toMatchObject({ code: 0, stdout: 'imported 1 item into own\n' });
  expect(done.stderr.match(/\S+ has no rows/g)).toEqual(['empty.json has no rows']);
});

test("[M3] a spreadsheet's Unicode text needs --decimal, and --verbatim keeps its apostrophes", async () => {
  const shell = shellOf();
  const text = "\ufeffid\tsum\tday\r\n'98\t12.500\t31.01.2024\r\nb\t830\t01.02.2024\r\n";
  writeFileSync(shell.path('sheet.txt'), text, 'utf16le');
  const command = 'flotilla import sheet.txt --table sheet --create id --verbatim';
  expect(await shell.run(command)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('--decimal'),
  });
  expect(await shell.run(`${command} --decimal comma`)).toMatchObject({ code: 0 });
  expect((await itemsIn(client, 'sheet')).get("'98")).toMatchObject({ sum: { N: '12500' } });
});

test("the option that the hint for a CSV file of DynamoDB's console suggests works as pasted", async () => {
  const shell = shellOf();
  writeFileSync(shell.path('results.csv'), 'id,"crew, all",tags\na,"[{""S"":""x""}]","{""y""}"\n');
  const command = 'flotilla import results.csv --table hinted --create id';
  const { stderr } = await shell.run(`${command} --dry-run`);
  const [option] = /--types .*/.exec(stderr) ?? [];
  expect(await shell.run(`${command} ${option}`)).toMatchObject({ code: 0 });
  expect((await itemsIn(client, 'hinted')).get('a')).toMatchObject({
    'crew, all': { L: [{ S: 'x' }] },
    tags: { SS: ['y'] },
  });
});

test('a dynamodump is a part of its table only if it lacks a page', async () => {
  const shell = shellOf();
  const [a, b] = [{ id: { S: 'a' } }, { id: { S: 'b' } }];
  mkdirSync(shell.path('dump/ships/data'), { recursive: true });
  const write = (name: string, content: object) =>
    writeFileSync(shell.path(`dump/ships/${name}.json`), JSON.stringify(content, null, 2));
  write('schema', { Table: { TableName: 'ships' } });
  write('data/0001', { Items: [a], Count: 1, LastEvaluatedKey: a, ResponseMetadata: {} });
  const check = () => shell.run('flotilla import dump --table dumped --create id --dry-run');
  expect(await check()).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/0001.json: .*only a part/),
  });
  write('data/0002', { Items: [b], Count: 1 });
  expect(await check()).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('2 '),
    stderr: '',
  });
});

test('an export of Data Pipeline is imported if it has all files of its manifest', async () => {
  const shell = shellOf();
  mkdirSync(shell.path('export'));
  const entries = ['one', 'two'].map((name) => ({ url: `s3://b/export/${name}`, mandatory: true }));
  const write = (name: string, text: string) => writeFileSync(shell.path(`export/${name}`), text);
  write('manifest', JSON.stringify({ name: 'DynamoDB-export', version: 3, entries }));
  write('_SUCCESS', '');
  write('one', '{"id":{"s":"a"}}\n');
  const run = () => shell.run('flotilla import export --table piped --create id');
  expect(await run()).toMatchObject({ code: 1, stderr: expect.stringMatching(/lacks .*two/) });
  write('two', '{"id":{"s":"b"},"n":{"n":"1"}}\n');
  expect((await run()).code).toBe(0);
  expect([...(await itemsIn(client, 'piped')).keys()].sort()).toEqual(['a', 'b']);
});

test('[M3] a table with items needs --overwrite, unless the import resumes, even after its first write', async () => {
  let isHolding = true;
  const at = await proxyTo(endpoint, (operation, input) => {
    if (operation !== 'BatchWriteItem' || !isHolding) return 'pass';
    return { input, beforeLoss: () => killed.end('SIGKILL') };
  });
  const shell = shellOf(at);
  const write = (n: number) => writeFileSync(shell.path('a.jsonl'), linesOf([{ id: 'a', n }]));
  const n = async () => (await itemsIn(client, 'filled')).get('a')?.['n'];
  const command = 'exec flotilla import a.jsonl --table filled --create id';
  write(1);
  const killed = shell.start(command);
  await killed.finished;
  isHolding = false;
  const progress = readFileSync(shell.path('flotilla-import-filled.json'));
  expect(await shell.run(command)).toMatchObject({ code: 0 });

  write(22);
  const refused = { code: 1, stderr: expect.stringContaining('has items: add --overwrite') };
  expect(await shell.run(command)).toMatchObject(refused);
  // The progress of other files is no leave.
  writeFileSync(shell.path('flotilla-import-filled.json'), progress);
  expect(await shell.run(command)).toMatchObject(refused);
  expect(await n()).toEqual({ N: '1' });
  expect(await shell.run(`${command} --overwrite`)).toMatchObject({ code: 0 });
  expect(await n()).toEqual({ N: '22' });
});

test('[M3] a page of a Scan that names a next one needs --allow-partial', async () => {
  const shell = shellOf();
  const key = { id: { S: 'a' } };
  writeFileSync(shell.path('page.json'), JSON.stringify({ Items: [key], LastEvaluatedKey: key }));
  const command = 'flotilla import page.json --table paged --create id';
  expect(await shell.run(command)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('--allow-partial'),
  });
  expect(await client.tableNames()).not.toContain('paged');
  expect(await shell.run(`${command} --allow-partial --decimal comma`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('only for CSV'),
  });
  expect(await shell.run(`${command} --allow-partial`)).toMatchObject({ code: 0 });
});

test('[M2] an export that would lose a type needs --format', async () => {
  const shell = shellOf();
  writeFileSync(shell.path('in.json'), linesOf([{ id: { S: 'a' }, tags: { SS: ['x'] } }]));
  await shell.run('flotilla import in.json --table typed --create id');
  for (const format of ['jsonl', 'csv'])
    expect(await shell.run(`flotilla export typed --output out.${format}`)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(`"tags".*--format ${format}`),
    });
  expect(readdirSync(shell.directory)).toEqual(['in.json']);
  await shell.run('flotilla export typed --output out.jsonl --format jsonl');
  expect(JSON.parse(readFileSync(shell.path('out.jsonl'), 'utf8'))).toEqual({
    id: 'a',
    tags: ['x'],
  });
});

test('--create-from turns on the recovery of a template, and does not drop its policy', async () => {
  const shell = shellOf();
  writeFileSync(shell.path('in.json'), '{"id":"a"}');
  const key = {
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  };
  const run = (Properties: object) => {
    const Resources = {
      guarded: { Type: 'AWS::DynamoDB::Table', Properties: { ...key, ...Properties } },
    };
    writeFileSync(shell.path('template.json'), JSON.stringify({ Resources }));
    return shell.run(
      'flotilla import in.json --table guarded --create-from template.json --overwrite',
    );
  };
  expect(await run({ ResourcePolicy: { PolicyDocument: {} } })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('would lack the ResourcePolicy'),
  });
  const withDays = (RecoveryPeriodInDays: number) =>
    run({
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays },
    });
  expect(await withDays(99)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('leave out --create-from'),
  });
  // A shorter period would delete the history that the table has.
  for (const days of [7, 1]) expect((await withDays(days)).code).toBe(0);
  expect(await client.call('DescribeContinuousBackups', { TableName: 'guarded' })).toMatchObject({
    ContinuousBackupsDescription: {
      PointInTimeRecoveryDescription: {
        PointInTimeRecoveryStatus: 'ENABLED',
        RecoveryPeriodInDays: 7,
      },
    },
  });
});

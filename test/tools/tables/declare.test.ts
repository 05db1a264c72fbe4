import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { declareTables } from '../../../src/tools/tables/index.ts';
import { vectorIndex, vectorTable } from '../../support/vectors.ts';

const TEMPLATE = join(import.meta.dirname, 'template.yaml');
const directory = mkdtempSync(join(tmpdir(), 'flotilla-tables-'));
afterAll(() => rmSync(directory, { recursive: true }));

function fileWith(content: string | Buffer, name = 'tables'): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

async function read(tables: unknown, parameters: Record<string, string> = {}) {
  const notices: string[] = [];
  const declared = await declareTables({ tables, parameters }, (line) => notices.push(line));
  return { inputs: declared.map(({ input }) => input), notices };
}

const keyOf = (AttributeName: string, AttributeType: string) => ({
  KeySchema: [{ AttributeName, KeyType: 'HASH' }],
  AttributeDefinitions: [{ AttributeName, AttributeType }],
});
const SHIPS = { TableName: 'Ships', ...keyOf('größe', 'N'), BillingMode: 'PAY_PER_REQUEST' };

test('a template gives its tables, and one line names what has no effect', async () => {
  const ProvisionedThroughput = { ReadCapacityUnits: 5, WriteCapacityUnits: 2 };
  const { inputs, notices } = await read(TEMPLATE);
  expect(inputs).toEqual([
    {
      TableName: 'local-dev-orders',
      AttributeDefinitions: [
        { AttributeName: 'pk', AttributeType: 'S' },
        { AttributeName: 'sk', AttributeType: 'N' },
        { AttributeName: '007', AttributeType: 'B' },
      ],
      KeySchema: [
        { AttributeName: 'pk', KeyType: 'HASH' },
        { AttributeName: 'sk', KeyType: 'RANGE' },
      ],
      ProvisionedThroughput,
      GlobalSecondaryIndexes: [
        {
          IndexName: 'by-agent',
          KeySchema: [{ AttributeName: '007', KeyType: 'HASH' }],
          Projection: { ProjectionType: 'KEYS_ONLY' },
          ProvisionedThroughput,
        },
      ],
      DeletionProtectionEnabled: false,
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
    },
    {
      TableName: 'Sessions',
      ...keyOf('token', 'N'),
      BillingMode: 'PAY_PER_REQUEST',
      Tags: [{ Key: 'team', Value: 'web' }],
    },
    { TableName: 'users-dev', ...keyOf('id', 'S'), BillingMode: 'PAY_PER_REQUEST' },
  ]);
  expect(notices).toEqual([
    'these settings are ignored: SSESpecification (local-dev-orders); table whose condition is false (Archive); Replicas (users-dev)',
  ]);
});

test.each(['Table', 'GlobalTable'])('a template gives the vector indexes of a %s', async (type) => {
  const template = `
Parameters:
  Size: { Type: Number, Default: 2 }
Resources:
  docs:
    Type: AWS::DynamoDB::${type}
    Properties:
      KeySchema: [{ AttributeName: id, KeyType: HASH }]
      AttributeDefinitions: [{ AttributeName: id, AttributeType: S }]
      VectorIndexes:
        - IndexName: own
          VectorAttribute: { AttributeName: v }
          Dimensions: !Ref Size
          DistanceFunction: EUCLIDEAN
          Projection: { ProjectionType: ALL }
          SearchSchema: [{ AttributeName: id, SearchSchemaElementType: HASH }]
`;
  expect(await read(fileWith(template), { Size: '384' })).toEqual({
    inputs: [vectorTable('docs', [vectorIndex('own', { Dimensions: 384 }, { id: 'HASH' })])],
    notices: [],
  });
});

test('parameters replace the defaults', async () => {
  const { inputs } = await read(TEMPLATE, { Stage: 'prod', 'AWS::StackName': 'shop' });
  expect(inputs).toMatchObject([
    { TableName: 'shop-prod-orders', DeletionProtectionEnabled: true },
    { TableName: 'Archive', ...keyOf('id', 'S') },
    { TableName: 'Sessions' },
    { TableName: 'users-prod' },
  ]);
  await expect(read(TEMPLATE, { stage: 'prod' })).rejects.toThrow('has no parameter stage');
});

test('a template means the same in UTF-16 with the line ends of Windows', async () => {
  const text = `\ufeff${readFileSync(TEMPLATE, 'utf8').replaceAll('\n', '\r\n')}`;
  expect(await read(fileWith(Buffer.from(text, 'utf16le')))).toEqual(await read(TEMPLATE));
});

test.each([
  ['one input', JSON.stringify(SHIPS)],
  ['a list', JSON.stringify([SHIPS])],
  ['the output of CreateTable', JSON.stringify({ TableDescription: { ...SHIPS, ItemCount: 0 } })],
  ['documents of YAML', `# tables\n---\n${JSON.stringify(SHIPS)}\n---\n`],
  [
    'a template in JSON',
    JSON.stringify({ Resources: { T: { Type: 'AWS::DynamoDB::Table', Properties: SHIPS } } }),
  ],
])('a file may have %s', async (_, text) => {
  expect(await read(fileWith(text))).toEqual({ inputs: [SHIPS], notices: [] });
});

test('a misspelled member is refused', async () => {
  await expect(read([{ ...SHIPS, GlobalSecondaryIndex: [{}] }])).rejects.toThrow(
    'did you mean GlobalSecondaryIndexes?',
  );
});

const named = (name: string, more = '') =>
  `${more}\nResources: {T: {Type: 'AWS::DynamoDB::Table', Properties: {TableName: ${name}}}}`;

test.each([
  ['', 'there is no table in it'],
  ['Resources: {}', 'there is no table in it'],
  ['some words', 'expected the input of CreateTable'],
  ['{"KeySchema": []}', 'table 1 has no TableName'],
  ['{"TableName": "a",\n}', 'is not valid JSON: line 2, column 1'],
  ['a: 1\na: 2', 'is not valid YAML: Map keys must be unique at line 2, column 1'],
  ['a: *none', 'is not valid YAML: Unresolved alias'],
  [Buffer.from('TableName: größe', 'latin1'), 'line 1 is not in UTF-8'],
  [named('!ImportValue a'), 'the resource T: TableName: Fn::ImportValue cannot be evaluated'],
  [named('!Ref a'), 'a is no parameter of the template'],
  [named('!Ref a', 'Parameters: {a: {Type: String}}'), 'the parameter a has no default'],
  [named('!FindInMap [a, b, c]'), 'the mapping a.b.c leads to no value'],
  [named('!If [a, b, c]', 'Conditions: {a: !Not [!Condition a]}'), 'a depends on itself'],
  [named("'{{resolve:ssm:name}}'"), 'has a value only in AWS'],
])('a file with %j is refused in one line', async (content, message) => {
  const file = fileWith(content);
  const error = (await read(file).catch((found: unknown) => found)) as Error;
  expect(error.message).toContain(message);
  expect(error.message).toContain(file);
  expect(error.message).not.toContain('\n');
});

test('recovery is read from a table, and from the replicas of a global table', async () => {
  const file = fileWith(`
Parameters: {Days: {Type: Number, Default: 7}}
Resources:
  plain:
    Type: AWS::DynamoDB::Table
    Properties:
      PointInTimeRecoverySpecification: {PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays: !Ref Days}
  simple:
    Type: AWS::Serverless::SimpleTable
    Properties: {PointInTimeRecoverySpecification: {PointInTimeRecoveryEnabled: false}}
  global:
    Type: AWS::DynamoDB::GlobalTable
    Properties:
      Replicas:
        - Region: us-east-1
        - {Region: eu-west-1, PointInTimeRecoverySpecification: {PointInTimeRecoveryEnabled: true}}
`);
  const daysIn = async (regions?: string[]) =>
    (await declareTables({ tables: file, regions }, () => {})).map((table) =>
      [table, ...(table.replicas ?? [])].map(({ recoveryDays }) => recoveryDays),
    );
  expect(await daysIn()).toEqual([[7], [undefined], [35]]);
  expect((await daysIn(['us-east-1', 'eu-west-1']))[2]).toEqual([undefined, undefined, 35]);
  const misspelled = { ...SHIPS, PointInTimeRecoverySpecification: { Enabled: true } };
  await expect(read([misspelled])).rejects.toThrow('did you mean PointInTimeRecoveryEnabled?');
});

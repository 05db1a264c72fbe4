// What the reader of templates refuses, and the ordinary files that it must not refuse.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { declareTables } from '../../../src/tools/tables/index.ts';
import { expectFastestRunWithin } from '../../support/timely.ts';
import { projectWith } from '../stack/project.ts';

/** In these tests, `%{` stands for `${`. */
function read(main: string, options = {}, files: Record<string, string> = {}) {
  const texts = Object.entries({ main, ...files }).map(([name, text]) => [
    name,
    text.replaceAll('%{', '${'),
  ]);
  const template = join(projectWith(Object.fromEntries(texts)), 'main');
  return declareTables({ template, ...options }, () => {});
}

const VALID = `Parameters:
  Stage: {Type: String, Default: dev, AllowedValues: [dev, prod]}
  Units: {Type: Number, Default: 5, MinValue: 1}
  Team: {Type: String, Default: web, AllowedPattern: '[a-z]+'}
Conditions:
  IsProd: !Equals [!Ref Stage, prod]
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    UpdateReplacePolicy: Retain
    Properties:
      TableName: !Ref Team
      DeletionProtectionEnabled: !If [IsProd, true, false]
      StreamSpecification:
        StreamViewType: NEW_IMAGE
      TimeToLiveSpecification: {AttributeName: expires, Enabled: true}
`;

test.each([
  [
    'TimeToLiveSpecification',
    'TimeToLiveSpecifcation',
    /line 16: .* did you mean TimeToLiveSpecification\?/,
  ],
  [
    '      TimeToLive',
    '    TimeToLive',
    /line 16: .* must be indented below the Properties of Orders/,
  ],
  ['StreamViewType', 'streamViewType', /line 15: .* did you mean StreamViewType\?/],
  ['        StreamViewType: NEW_IMAGE', '', /line 14: StreamSpecification must be an object/],
  ['NEW_IMAGE', 'NEW_IMAGES', /line 15: .* did you mean NEW_IMAGE\?/],
  ['DynamoDB', 'DynamoDb', /line 9: .* did you mean AWS::DynamoDB::Table\?/],
  ['    Type: AWS', '    type: AWS', /line 9: .* did you mean Type\?/],
  ['Retain', 'retain', /line 10: .* did you mean Retain\?/],
  ['IsProd, true', 'IsProd, ture', /line 13: DeletionProtectionEnabled must be true or false/],
  ['!Ref Team', '!Rf Team', /line 12: !Rf is no function: did you mean !Ref\?/],
  ['true, false]', 'true]', /Fn::If takes a condition and two values/],
  ['!Equals [!Ref Stage, prod]', '!Not [IsDev]', /expected a condition/],
  ['AllowedValues', 'AllowedValue', /line 2: .* did you mean AllowedValues\?/],
  ['Default: dev', 'Default: Dev', /line 2: .* Stage must be one of dev, prod/],
  ['Conditions', 'Condition', /line 5: .* did you mean Conditions\?/],
  ['TableName: !Ref Team', "Tags: [{Key: 'flotilla:stack', Value: a}]", /is reserved/],
  ['expires', "''", /needs Enabled, as true or false, and an AttributeName/],
  [
    'TableName: !Ref Team',
    'PointInTimeRecoverySpecification: {RecoveryPeriodInDays: 7}',
    /needs PointInTimeRecoveryEnabled/,
  ],
])('a template with %j as %j is refused', async (right, wrong, message) => {
  await expect(read(VALID.replace(right, wrong))).rejects.toThrow(message);
});

test.each([
  [
    { Stage: 'Prod' },
    'line 2: the parameter Stage must be one of dev, prod, not "Prod": did you mean prod?',
  ],
  [{ stage: 'prod' }, 'has no parameter stage: did you mean Stage?'],
  [{ Units: 'many' }, 'must be a number'],
  [{ Units: '0' }, 'must be at least 1'],
  [{ Team: 'web1' }, 'must match [a-z]+'],
])('the parameters %j are refused', async (parameters, message) => {
  await expect(read(VALID, { parameters })).rejects.toThrow(message);
});

test('a mistake is found in the file that has it', async () => {
  const child = VALID.replace('StreamViewType', 'ViewType');
  const parent =
    'Resources: {Data: {Type: AWS::Serverless::Application, Properties: {Location: child.yml}}}';
  for (const main of [parent, 'service: shop\nresources: %{file(child.yml)}'])
    await expect(read(main, {}, { 'child.yml': child })).rejects.toThrow(
      'child.yml: line 15: ViewType',
    );
});

const SIMPLE = '{Type: AWS::Serverless::SimpleTable}';
const nested = (more: string, type = 'AWS::CloudFormation::Stack') =>
  `  Data: {Type: ${type}, Properties: {TemplateURL: child.yml, ${more}}}`;
const global = (replicas: string) =>
  `  G: {Type: AWS::DynamoDB::GlobalTable, Properties: {Replicas: [${replicas}]}}`;

test.each([
  [`Outputs:\n  Late: ${SIMPLE}`, 'line 18: the table Late must be directly under Resources'],
  [
    `  Q: {Type: AWS::SQS::Queue, Properties: {Late: {Type: AWS::DynamoDB::Table, Properties: {}}}}`,
    'directly under Resources',
  ],
  ['  B: {Type: AWS::Serverless::Table, Properties: {KeySchema: []}}', 'is no type of resource'],
  ['  orders: {Properties: {TimeToLiveSpecification: {}}}', 'of a table, but no Type'],
  [nested('', 'AWS::Cloudformation::Stack'), 'did you mean AWS::CloudFormation::Stack?'],
  [nested('Parameters: {stage: prod}'), 'line 17: stage is no parameter of child.yml: did you'],
  [nested('Parameter: {Stage: prod}'), 'did you mean Parameters?'],
  [nested('').replace('child', 'typo'), 'typo.yml: line 1: SimpleTabel'],
  [`  Orders: ${SIMPLE}`, 'the table Orders has the same id as a later resource'],
  [global('{Region: a}, {Region: a}'), 'it has two Replicas in a'],
  [global('{Region: a, GlobalSecondaryIndexes: [{IndexName: b}]}'), 'b is no index'],
])('a template that ends with %j is refused', async (end, message) => {
  const files = { 'child.yml': VALID, 'typo.yml': 'Globals: {SimpleTabel: {}}\nResources: {}' };
  await expect(read(VALID + end, {}, files)).rejects.toThrow(message);
});

test('a connector may name the type of a table', async () => {
  const connector = `  C: {Type: AWS::Serverless::Connector, Properties: {Destination: ${SIMPLE}}}`;
  expect(await read(VALID + connector)).toHaveLength(1);
});

const DEPLOYED = {
  region: 'eu-west-1',
  regions: ['eu-west-1'],
  extras: ['policy', 'encryption', 'place'],
};
const globalIn = (region: string, more = '') => `Resources:
  Users:
    Type: AWS::DynamoDB::GlobalTable
    Properties:
      WriteOnDemandThroughputSettings: {MaxWriteRequestUnits: 7}
      Replicas:
        - Region: ${region}
          DeletionProtectionEnabled: true
          Tags: [{Key: team, Value: web}]
          TableClass: STANDARD_INFREQUENT_ACCESS
          ResourcePolicy: {PolicyDocument: {Statement: []}}
      ${more}`;

test('a global table gets the settings of its replica here, and is refused without one', async () => {
  await expect(read(globalIn('us-east-1'), DEPLOYED)).rejects.toThrow(
    'line 6: the resource Users: none of its Replicas is in eu-west-1',
  );
  const standIn = { ...DEPLOYED, parameters: { 'AWS::Region': 'us-east-1' } };
  for (const [region, options] of [
    ['eu-west-1', DEPLOYED],
    ['us-east-1', standIn],
    ['us-east-1', {}],
  ] as const)
    expect(await read(globalIn(region), options)).toMatchObject([
      {
        input: {
          DeletionProtectionEnabled: true,
          Tags: [{ Key: 'team', Value: 'web' }],
          TableClass: 'STANDARD_INFREQUENT_ACCESS',
          OnDemandThroughput: { MaxWriteRequestUnits: 7 },
        },
        policies: { table: '{"Statement":[]}' },
      },
    ]);
  await expect(read(globalIn('local', 'MultiRegionConsistency: STRONG'))).rejects.toThrow(
    /line 12: .*MultiRegionConsistency is not supported/,
  );
});

test('a replica that stands for this region does not get the recovery of another one', async () => {
  const other = `  - {Region: ap-south-1, PointInTimeRecoverySpecification: {PointInTimeRecoveryEnabled: true}}`;
  const options = { ...DEPLOYED, parameters: { 'AWS::Region': 'us-east-1' } };
  const [table] = await read(globalIn('us-east-1', other), options);
  expect([table?.name, table?.recoveryDays]).toEqual(['Users', undefined]);
});

test('a simple table gets the encryption of Globals', async () => {
  const text = `Globals: {SimpleTable: {SSESpecification: {SSEEnabled: true}}}\nResources: {T: {Type: AWS::Serverless::SimpleTable}}`;
  expect(await read(text, DEPLOYED)).toMatchObject([
    { input: { SSESpecification: { Enabled: true } } },
  ]);
});

const TABLE = 'T: {Type: AWS::Serverless::SimpleTable, Properties: {TableName: NAME}}';
const lines = (length: number, line: (i: number) => string) =>
  Array.from({ length }, (_, i) => line(i)).join('\n');
const withName = (name: string) => `\nResources: {${TABLE.replace('NAME', name)}}`;

test('many functions may share anchors', async () => {
  const text = `Metadata:\n  a: &a {A: b}\n  b: &b {Environment: *a, Tags: *a}\nResources:\n  ${TABLE}\n${lines(200, (i) => `  F${i}: {Type: AWS::Serverless::Function, Properties: {<<: *b, Layers: *a}}`)}`;
  expect(await read(text)).toMatchObject([{ name: 'NAME' }]);
});

const service = (first: string, next: (before: string) => string) =>
  `service: shop\ncustom:\n  a0: ${first}\n${lines(40, (i) => `  a${i + 1}: ${next(`%{self:custom.a${i}}`)}`)}`;
const stackOf = (i: number) =>
  `{Type: AWS::Serverless::Application, Properties: {Location: f${i}}}`;
const doubled = (first: string, twice: (inner: string) => string) =>
  Array.from({ length: 40 }).reduce<string>(twice, first);

test.each<[string, string, Record<string, string>?]>([
  [
    'aliases',
    `Metadata:\n  a0: &a0 [x]\n${lines(40, (i) => `  a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)}${withName('abc')}`,
  ],
  [
    'merges',
    `Metadata:\n  a0: &a0 {x: y}\n${lines(40, (i) => `  a${i + 1}: &a${i + 1} {<<: [*a${i}, *a${i}]}`)}${withName('abc')}`,
  ],
  ['aliases in a circle', `Metadata: &a [*a]${withName('abc')}`],
  [
    'conditions',
    `Conditions:\n  C0: !Equals [a, a]\n${lines(40, (i) => `  C${i + 1}: !And [!Condition C${i}, !Condition C${i}]`)}${withName('!If [C40, abc, def]')}`,
  ],
  ['substitutions', withName(doubled('x', (inner) => `!Sub ['%{a}%{a}', {a: ${inner}}]`))],
  ['loops', `Resources: ${doubled('{}', (inner) => `{'Fn::ForEach::L': [N, [a, b], ${inner}]}`)}`],
  ['variables in texts', service('x', (before) => before + before)],
  ['variables in lists', service('x', (before) => `['${before}', '${before}']`)],
  [
    'variables of .env',
    'service: shop',
    { '.env': `SHOP0=x\n${lines(40, (i) => `SHOP${i + 1}=$SHOP${i}$SHOP${i}`)}` },
  ],
  [
    'nested stacks',
    `Resources: {A: ${stackOf(0)}}`,
    Object.fromEntries(
      Array.from({ length: 30 }, (_, i) => [
        `f${i}`,
        `Resources: {A: ${stackOf(i + 1)}, B: ${stackOf(i + 1)}}`,
      ]),
    ),
  ],
])('%s that double at each step are refused', async (_, text, files) => {
  await expectFastestRunWithin(1_000, () =>
    expect(read(text, {}, files)).rejects.toThrow('expands to more than 10 MB'),
  );
});

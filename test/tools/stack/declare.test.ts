import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withCheckpointNames } from '../../../src/tools/stack/checkpoint-names.ts';
import { declareFunctions } from '../../../src/tools/stack/index.ts';
import { functionOf, projectWith, STREAM, tableOf } from './project.ts';

const IN_AWS = { 'Fn::ImportValue': 'shared' };

async function read(template: string | object, files = {}, functionUrls = {}) {
  const directory = projectWith({ template, ...files });
  const declared = await declareFunctions({ template: join(directory, 'template'), functionUrls });
  return { ...declared, at: (path: string) => join(directory, path) };
}

const withOrders = (resources: object) => ({
  Resources: { Orders: tableOf('orders'), ...resources },
});

test('SAM: globals, events and the entry points of esbuild', async () => {
  const Variables = { A: 'own', ARN: { 'Fn::GetAtt': 'Orders.Arn' }, QUEUE: { Ref: 'Queue' } };
  const { Runtime: _, ...Properties } = functionOf(
    { Environment: { Variables }, Role: IN_AWS, FunctionName: IN_AWS },
    {
      StartingPosition: 'LATEST',
      BatchSize: '7',
      MaximumBatchingWindowInSeconds: 2,
      MaximumRetryAttempts: 0,
      MaximumRecordAgeInSeconds: -1,
      BisectBatchOnFunctionError: 'true',
      FunctionResponseTypes: ['ReportBatchItemFailures'],
      FilterCriteria: { Filters: [{ Pattern: '{"eventName":["INSERT"]}' }] },
      DestinationConfig: IN_AWS,
    },
  ).Properties;
  const BuildProperties = { EntryPoints: ['lib/other.ts', 'lib/app.ts'], Loader: ['.sql=text'] };
  const Environment = { Variables: { A: 'global', TABLE: { Ref: 'Orders' } } };
  const template = {
    Globals: { Function: { Runtime: 'nodejs22.x', CodeUri: 'src', Timeout: 9, Environment } },
    Conditions: { Never: { 'Fn::Equals': [1, 2] } },
    ...withOrders({
      Queue: { Type: 'AWS::SQS::Queue', Properties: IN_AWS },
      Bill: { ...functionOf(), Properties, Metadata: { BuildMethod: 'esbuild', BuildProperties } },
      Web: { ...functionOf({ Events: { A: { Type: 'Api' } }, Handler: IN_AWS }), Condition: 'No' },
      Off: functionOf({}, { Enabled: false }),
      Absent: { ...functionOf(), Condition: 'Never' },
      Foreign: functionOf({}, { Stream: '{{resolve:ssm:stream}}' }),
      Java: functionOf({ Runtime: 'java21' }),
      Remote: functionOf({ CodeUri: { Bucket: IN_AWS, Key: 'a' } }),
    }),
  };
  const { functions, ignored, at } = await read(template, { 'src/lib/app.ts': '' });
  expect(functions).toEqual([
    {
      label: 'Bill',
      name: 'Bill',
      arn: 'arn:aws:lambda:local:000000000000:function:Bill',
      timeoutMs: 9_000,
      target: {
        runtime: 'nodejs22.x',
        handler: 'app.handler',
        layers: [],
        directory: at('src'),
        file: at('src/lib/app.ts'),
        name: 'handler',
        bundling: { external: [], loader: { '.sql': 'text' }, define: {} },
      },
      environment: {
        AWS_REGION: 'local',
        AWS_DEFAULT_REGION: 'local',
        A: 'own',
        TABLE: 'orders',
        ARN: 'arn:aws:dynamodb:local:000000000000:table/orders',
      },
      mappings: [
        {
          id: 'Bill.Changes',
          reportsFailures: true,
          options: {
            table: 'orders',
            from: 'latest',
            batchSize: 7,
            batchWindowMs: 2_000,
            maxRetries: 0,
            bisect: true,
            filters: ['{"eventName":["INSERT"]}'],
          },
        },
      ],
    },
  ]);
  expect(ignored).toEqual([
    'AWS::SQS::Queue (Queue)',
    'event Api (Web)',
    'disabled trigger (Off.Changes, Absent.Changes)',
    'trigger (Foreign.Changes: {{resolve:ssm:stream}} has a value only in AWS)',
    'variable QUEUE (Bill: Queue has a value only in AWS)',
    'Role (Bill)',
    'DestinationConfig (Bill.Changes)',
    'function without a trigger (Web, Off, Absent, Foreign)',
    expect.stringMatching(/^function that cannot run \(Java: it needs java21; .* Remote: /),
  ]);
});

test('CloudFormation and the CDK: mappings find their function by name, ARN or alias', async () => {
  const lambda = (Code: object, more = {}) => ({
    Type: 'AWS::Lambda::Function',
    Properties: { Runtime: 'nodejs20.x', Handler: 'index.a.b', Code, ...more },
  });
  const mapping = (FunctionName: unknown, EventSourceArn: unknown = STREAM) => ({
    Type: 'AWS::Lambda::EventSourceMapping',
    Properties: { FunctionName, EventSourceArn },
  });
  const nameInAlias = { 'Fn::Select': [6, { 'Fn::Split': [':', { Ref: 'Live' }] }] };
  const template = withOrders({
    Inline: lambda(
      { ZipFile: { 'Fn::Join': ['', ['// ', { Ref: 'Orders' }]] } },
      { FunctionName: 'in' },
    ),
    Asset: { ...lambda({ S3Bucket: IN_AWS }), Metadata: { 'aws:asset:path': 'asset.1' } },
    Live: { Type: 'AWS::Lambda::Alias', Properties: { FunctionName: { Ref: 'Asset' } } },
    ByName: mapping('in', 'arn:aws:dynamodb:eu-west-1:123456789012:table/orders/stream/2026'),
    ByArn: mapping({ 'Fn::GetAtt': ['Inline', 'Arn'] }),
    ByRef: mapping({ Ref: 'Asset' }),
    ByAlias: mapping({ 'Fn::Join': ['', [nameInAlias, ':live']] }),
    OfQueue: mapping({ Ref: 'Asset' }, 'arn:aws:sqs:local:0:queue'),
  });
  const { functions, ignored, at } = await read(template, { 'asset.1/index.mjs': '' });
  expect(functions).toMatchObject([
    { name: 'in', target: { inline: '// orders' }, mappings: [{ id: 'ByName' }, { id: 'ByArn' }] },
    {
      timeoutMs: 3_000,
      target: { file: at('asset.1/index.mjs'), name: 'a.b', bundling: undefined },
      mappings: [{ id: 'ByRef' }, { id: 'ByAlias' }],
    },
  ]);
  expect(ignored).toContain('trigger (OfQueue: arn:aws:sqs:local:0:queue is no stream of a table)');
});

test('a serverless.yml: defaults, logical ids, and the types in filter patterns', async () => {
  const text = `
service: shop
plugins: [serverless-offline]
provider: {name: aws, region: eu-west-1, environment: {A: 1, SECRET: "\${ssm:/a}"}, vpc: "\${cf:a.b}"}
functions:
  send-mail:
    handler: src/mail.v2/app.send
    memorySize: 256
    environment: {SELF: !Ref SendDashmailLambdaFunction}
    events:
      - httpApi: GET /
      - stream: arn:aws:kinesis:local:0:stream/a
      - stream:
          type: dynamodb
          arn: !GetAtt Orders.StreamArn
          functionResponseType: ReportBatchItemFailures
          parallelizationFactor: 2
          filterPatterns:
            - dynamodb: {NewImage: {paid: {BOOL: [true]}, n: {N: ['1']}, id: {S: [{exists: false}]}}}
resources: ${JSON.stringify(withOrders({}))}`;
  const { functions, ignored, at } = await read(text, { 'src/mail.v2/app.ts': '' });
  const NewImage = { paid: { BOOL: [true] }, n: { N: ['1'] }, id: { S: [{ exists: false }] } };
  const filters = [JSON.stringify({ dynamodb: { NewImage } })];
  expect(functions).toMatchObject([
    {
      label: 'send-mail',
      name: 'shop-dev-send-mail',
      memory: '256',
      timeoutMs: 6_000,
      target: { file: at('src/mail.v2/app.ts'), name: 'send', bundling: {} },
      environment: { A: '1', SELF: 'shop-dev-send-mail', AWS_REGION: 'eu-west-1' },
      mappings: [{ reportsFailures: true, options: { batchSize: 10, from: 'oldest', filters } }],
    },
  ]);
  expect(ignored.map((line) => line.split(' (')[0])).toEqual([
    'plugin',
    'vpc',
    'event httpApi',
    'trigger',
    'variable SECRET',
    'parallelizationFactor',
  ]);
});

test('a URL stands for a function of any runtime', async () => {
  const template = withOrders({ Bill: functionOf({ Runtime: 'java21', Handler: IN_AWS }) });
  const url = 'http://127.0.0.1:9000/';
  expect((await read(template, {}, { Bill: url })).functions[0]?.target).toEqual(new URL(url));
  await expect(read(template, {}, { Bil: url })).rejects.toThrow('with a trigger are: Bill');
  await expect(read(template, {}, { Bill: 'a:1' })).rejects.toThrow('must begin with http://');
});

test.each([
  [{ Handler: 'app' }, {}, 'Bill: Handler must be like app.handler'],
  [{ Events: { A: { Type: 'dynamodb', Properties: { Stream: STREAM } } } }, {}, 'not dynamodb'],
  [{ Timeout: IN_AWS }, {}, 'Bill: Timeout: Fn::ImportValue cannot be evaluated'],
  [{}, { BatchSize: 0 }, 'BatchSize must be a whole number from 1 to 10000, not 0'],
  [{}, { FilterCritera: {} }, 'did you mean FilterCriteria?'],
  [{}, { FunctionResponseTypes: ['ReportBatchItemFailure'] }, 'mean ReportBatchItemFailures?'],
  [{ Event: {} }, {}, 'did you mean Events?'],
  [{ Events: { A: { Type: 'DynamoDB', Enabled: false } } }, {}, 'indented below Properties'],
  [{}, { Stream: IN_AWS }, 'Bill.Changes cannot run: Fn::ImportValue'],
  [{}, { Stream: 'arn:aws:dynamodb:a:0:table/far/stream/1' }, 'add its table far with --tables'],
  [{}, { Enabled: 'maybe' }, 'Enabled must be true or false'],
  [{}, { StartingPosition: 'AT_TIMESTAMP' }, 'must be TRIM_HORIZON or LATEST'],
  [{}, { FilterCriteria: { Filters: [{ Pattern: { a: 1 } }] } }, 'a Pattern as JSON text'],
  [{}, { FilterCriteria: { Filters: [{ Pattern: '{' }] } }, 'Bill: FilterCriteria: '],
  [{}, { Stream: { 'Fn::GetAtt': 'Plain.StreamArn' } }, 'Plain has no StreamSpecification'],
])('a function with %j and %j is refused', async (properties, event, message) => {
  const Plain = { Type: 'AWS::Serverless::SimpleTable' };
  const template = withOrders({ Plain, Bill: functionOf(properties, event) });
  await expect(read(template)).rejects.toThrow(message);
});

test.each([
  [{ event: [] }, 'did you mean events?'],
  [{ events: [{ stream: { arn: STREAM }, filterPatterns: [] }] }, 'must be indented below stream'],
])('the function %j of a service is refused', async (send, message) => {
  const service = { service: 'shop', functions: { send }, resources: withOrders({}) };
  await expect(read(service)).rejects.toThrow(message);
});

test.each([
  [[], 'send.stream'],
  [['send.2'], 'send.2'],
  [['send.7'], 'send.7'],
  [['send.1', 'send.2'], 'send.2'],
  [['send.1', 'send.3'], 'it is not known which'],
])(
  'with the checkpoints %j, the second event of a service gets: %s',
  async (saved: string[], expected) => {
    const events = [{ schedule: 'rate(1 hour)' }, { stream: { type: 'dynamodb', arn: STREAM } }];
    const service = {
      service: 'shop',
      functions: { send: { handler: 'app.send', events } },
      resources: withOrders({}),
    };
    const { functions } = await read(service, { 'app.js': '' });
    const named = functions.map((one) =>
      withCheckpointNames(one, async (_, id) => saved.includes(id)),
    );
    expect(await named[0]?.then(({ mappings }) => mappings[0]?.id, String)).toContain(expected);
  },
);

import { isMembers, type Members, membersOf } from '../formats/index.ts';
import {
  checkNames,
  deepMerge,
  type Ignored,
  sectionOf,
  type Template,
  UNRESOLVED,
  unknown,
} from '../tables/index.ts';

/** The settings of a `stream` event, and their names in SAM. */
const OF_STREAM: Readonly<Record<string, string>> = {
  arn: 'Stream',
  batchSize: 'BatchSize',
  batchWindow: 'MaximumBatchingWindowInSeconds',
  bisectBatchOnFunctionError: 'BisectBatchOnFunctionError',
  enabled: 'Enabled',
  functionResponseType: 'FunctionResponseTypes',
  maximumRecordAgeInSeconds: 'MaximumRecordAgeInSeconds',
  maximumRetryAttempts: 'MaximumRetryAttempts',
  startingPosition: 'StartingPosition',
};
const STREAM_SETTINGS = `${Object.keys(OF_STREAM).join(' ')} filterPatterns destinations`;
const OF_PROVIDER = [
  'name',
  'stage',
  'region',
  'stackName',
  'runtime',
  'timeout',
  'environment',
  'layers',
  'memorySize',
];
const BUNDLER = /esbuild|webpack|bundle/;

/** The key under which a function's resource has its name in the service. */
export const SERVICE_NAME = 'serverless:function';

/** The functions and layers of a service of Serverless Framework as resources of SAM, with the logical ids that the framework gives them. */
export function functionsOfService(
  { configuration, prefix }: NonNullable<Template['service']>,
  ignored: Ignored,
): Members {
  const provider = membersOf(configuration['provider']);
  const { plugins, custom, build } = configuration;
  const names = [membersOf(plugins)['modules'] ?? plugins ?? []].flat().map(String);
  for (const name of names) ignored.add('plugin', name);
  for (const name of Object.keys(provider))
    if (!OF_PROVIDER.includes(name)) ignored.add(name, 'provider');
  const esbuild = membersOf(build)['esbuild'] ?? membersOf(custom)['esbuild'];
  const { external, loader, define, tsconfig } = membersOf(esbuild);
  const pairs = (value: unknown) => Object.entries(membersOf(value)).map((pair) => pair.join('='));
  const bundling = (esbuild || names.some((name) => BUNDLER.test(name))) && {
    BuildMethod: 'esbuild',
    BuildProperties: {
      External: external,
      Loader: pairs(loader),
      Define: pairs(define),
      Tsconfig: tsconfig,
    },
  };
  const resources = Object.entries(sectionOf(configuration, 'functions')).map(([key, value]) => {
    const { handler, name, runtime, timeout, environment, events, layers, memorySize, ...others } =
      membersOf(value);
    checkNames(others, 'events environment', ['functions', key]);
    if (UNRESOLVED in others) ignored.add('unreadable function', `${key}: ${others[UNRESOLVED]}`);
    const Properties = {
      ...others,
      FunctionName: name ?? `${prefix}-${key}`,
      CodeUri: '.',
      Handler: handler,
      Runtime: runtime ?? provider['runtime'] ?? ('image' in others ? undefined : 'nodejs'),
      Timeout: timeout ?? provider['timeout'] ?? 6,
      MemorySize: memorySize ?? provider['memorySize'] ?? 1024,
      Layers: layers ?? provider['layers'],
      Environment: { Variables: variablesOf([provider['environment'], environment], key, ignored) },
      Events: Object.fromEntries([events ?? []].flat().map((one, i) => [i + 1, eventOf(one)])),
    };
    const Metadata = { ...(bundling || {}), [SERVICE_NAME]: key };
    return [
      logicalIdOf(key, 'Function'),
      { Type: 'AWS::Serverless::Function', Properties, Metadata },
    ];
  });
  const layers = Object.entries(membersOf(configuration['layers'])).map(([key, value]) => {
    const { path, package: packaged } = membersOf(value);
    const Properties = { ContentUri: path ?? membersOf(packaged)['artifact'] };
    return [logicalIdOf(key, 'Layer'), { Type: 'AWS::Serverless::LayerVersion', Properties }];
  });
  return Object.fromEntries([...resources, ...layers]);
}

function variablesOf(environments: readonly unknown[], owner: string, ignored: Ignored): unknown {
  const readable = environments.map(membersOf).filter(({ [UNRESOLVED]: reason }) => {
    if (reason !== undefined) ignored.add('environment', `${owner}: ${reason}`);
    return reason === undefined;
  });
  return readable.reduce(deepMerge, {});
}

function eventOf(event: unknown): Members {
  const { stream, [UNRESOLVED]: reason } = membersOf(event);
  if (reason !== undefined) return { Type: 'DynamoDB', Properties: { Stream: event } };
  checkNames(membersOf(event), 'stream', ['events'], stream === undefined ? '' : STREAM_SETTINGS);
  if (stream === undefined) return { Type: Object.keys(membersOf(event))[0] ?? event };
  const isLong = isMembers(stream) && !(UNRESOLVED in stream);
  const { type = 'dynamodb', filterPatterns, ...settings } = isLong ? stream : { arn: stream };
  if (type !== 'dynamodb' && type !== 'kinesis')
    throw unknown(String(type), ['dynamodb', 'kinesis'], ['stream', 'type'], 'type of stream');
  if (type !== 'dynamodb') return { Type: type };
  checkNames(settings, STREAM_SETTINGS, ['events', 'stream']);
  const renamed = Object.entries(settings).map(([name, value]) => [OF_STREAM[name] ?? name, value]);
  const Filters = [filterPatterns ?? []].flat().map((pattern) => ({
    Pattern: unresolvedIn(pattern) ?? JSON.stringify(pattern),
  }));
  return {
    Type: 'DynamoDB',
    Properties: { BatchSize: 10, ...Object.fromEntries(renamed), FilterCriteria: { Filters } },
  };
}

function unresolvedIn(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return undefined;
  return UNRESOLVED in value ? value : Object.values(value).map(unresolvedIn).find(Boolean);
}

function logicalIdOf(key: string, kind: 'Function' | 'Layer'): string {
  const name = key.replaceAll('-', 'Dash').replaceAll('_', 'Underscore');
  return `${name.charAt(0).toUpperCase()}${name.slice(1)}Lambda${kind}`;
}

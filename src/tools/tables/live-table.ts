import { type ApiClient, ignoring, pause } from '../client/index.ts';
import { type Members, membersOf, objectsOf } from '../formats/index.ts';
import { isOfRecord, recordIn, type TableRecord } from './record.ts';
import { recoveryOf } from './recovery.ts';
import { kindOf, type Settings, settingsOf } from './settings.ts';

export const POLL_MS = 200;
/** A service that does not know an operation has no such setting. */
const lacking = ignoring('UnknownOperation', 'UnsupportedOperation', 'PolicyNotFound');
const VECTOR_INDEX_MEMBERS = [
  'IndexName',
  'VectorAttribute',
  'Dimensions',
  'DistanceFunction',
  'SearchSchema',
  'Projection',
];

/** A table as the cluster has it now. */
export interface LiveTable {
  readonly description: Members;
  readonly settings: Settings;
  readonly record: TableRecord;
  /** False only if it is known to be empty. That is asked only where it matters. */
  readonly hasItems: boolean;
}

/** Undefined: there is no such table. */
export function describeTable(api: ApiClient, TableName: string): Promise<Members | undefined> {
  const asked = api.call('DescribeTable', { TableName });
  return asked.then(({ Table }) => membersOf(Table), ignoring('ResourceNotFound'));
}

/** Like `describeTable`, but it waits while the table is being created, restored or deleted. */
export async function settledTable(api: ApiClient, name: string): Promise<Members | undefined> {
  for (const { stopping } = api.retries; ; await pause(POLL_MS, stopping)) {
    stopping?.throwIfAborted();
    const description = await describeTable(api, name);
    if (!['CREATING', 'DELETING'].includes(String(description?.['TableStatus'])))
      return description;
  }
}

/** The attribute by which items expire. */
export async function timeToLiveOf(api: ApiClient, TableName: string): Promise<string | undefined> {
  const output = await api.call('DescribeTimeToLive', { TableName }).catch(lacking);
  const { TimeToLiveStatus, AttributeName } = membersOf(output?.['TimeToLiveDescription']);
  const isOn = TimeToLiveStatus === 'ENABLED' || TimeToLiveStatus === 'ENABLING';
  return isOn ? String(AttributeName) : undefined;
}

/** Undefined: there is no such table. Settings that are omitted are not read, so that the key needs no right to them. */
export async function liveTable(
  api: ApiClient,
  name: string,
  wantedTtl: string | undefined,
  omitted: readonly string[],
): Promise<LiveTable | undefined> {
  const description = await settledTable(api, name);
  if (!description) return undefined;
  const kinds = ['ttl', 'recovery', 'policy'].filter((kind) => !omitted.includes(kind));
  const read = await liveSettings(api, description, kinds);
  // The record is read last, so that it is never older than a change of another run that was seen.
  const tags = await tagsOf(api, description['TableArn']);
  const settings = {
    ...settingsOf({ input: describedIn(description, tags), timeToLive: undefined }),
    ...read,
  };
  const hasItems =
    wantedTtl === undefined || wantedTtl === read['ttl'] || !(await isEmpty(api, name));
  return { description, settings, record: recordIn(tags), hasItems };
}

/** Reads only the settings of these kinds. The tags of a record are not settings. */
export async function liveSettings(
  api: ApiClient,
  description: Members,
  kinds: readonly string[],
): Promise<Settings> {
  const { TableName, TableArn, LatestStreamArn, StreamSpecification } = description;
  const policyOf = async (ResourceArn: unknown) => {
    const output =
      kinds.includes('policy') && ResourceArn
        ? await api.call('GetResourcePolicy', { ResourceArn }).catch(lacking)
        : undefined;
    return output?.['Policy'] as string | undefined;
  };
  const [timeToLive, recoveryDays = 0, tags, table, stream] = await Promise.all([
    kinds.includes('ttl') ? timeToLiveOf(api, String(TableName)) : undefined,
    kinds.includes('recovery') ? recoveryOf(api, String(TableName)).catch(lacking) : undefined,
    kinds.includes('tags') ? tagsOf(api, TableArn) : undefined,
    policyOf(TableArn),
    policyOf(membersOf(StreamSpecification)['StreamEnabled'] && LatestStreamArn),
  ]);
  const input = describedIn(description, tags);
  const all = settingsOf({ input, timeToLive, recoveryDays, policies: { table, stream } });
  return Object.fromEntries(Object.entries(all).filter(([name]) => kinds.includes(kindOf(name))));
}

function describedIn(description: Members, tags = new Map<string, string>()): Members {
  return {
    ...description,
    ...inputOf(description),
    SSESpecification: { Enabled: description['SSEDescription'] },
    Tags: [...tags].flatMap(([Key, Value]) => (isOfRecord(Key) ? [] : { Key, Value })),
  };
}

/** The ItemCount of a description leaves out a shard while that moves. */
async function isEmpty(api: ApiClient, TableName: string): Promise<boolean> {
  const input = { TableName, Select: 'COUNT', Limit: 1, ConsistentRead: true };
  const page = await api.call('Scan', input).catch(ignoring('AccessDenied'));
  return page?.['Count'] === 0 && !page['LastEvaluatedKey'];
}

export async function tagsOf(api: ApiClient, ResourceArn: unknown): Promise<Map<string, string>> {
  const tags = new Map<string, string>();
  let NextToken: unknown;
  do {
    const page = await api.call('ListTagsOfResource', { ResourceArn, NextToken }).catch(lacking);
    for (const { Key, Value } of objectsOf(page?.['Tags'])) tags.set(String(Key), String(Value));
    NextToken = page?.['NextToken'];
  } while (NextToken);
  return tags;
}

/** The input of CreateTable for the keys, indexes, throughput and class in a description. It has no stream, which a copy would flood. */
export function inputOf(table: Members): Members {
  const isOnDemand =
    membersOf(table['BillingModeSummary'])['BillingMode'] === 'PAY_PER_REQUEST' ||
    !membersOf(table['ProvisionedThroughput'])['WriteCapacityUnits'];
  const throughputOf = ({ ProvisionedThroughput, OnDemandThroughput }: Members) => {
    const { ReadCapacityUnits, WriteCapacityUnits } = membersOf(ProvisionedThroughput);
    if (!isOnDemand) return { ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits } };
    const limits = Object.entries(membersOf(OnDemandThroughput)).filter(
      ([, units]) => Number(units) > 0,
    );
    return limits.length > 0 ? { OnDemandThroughput: Object.fromEntries(limits) } : {};
  };
  const indexOf = ({ IndexName, KeySchema, Projection }: Members) => ({
    IndexName,
    KeySchema,
    Projection,
  });
  const local = objectsOf(table['LocalSecondaryIndexes']).map(indexOf);
  const global = objectsOf(table['GlobalSecondaryIndexes'])
    .filter((index) => index['IndexStatus'] !== 'DELETING')
    .map((index) => ({ ...indexOf(index), ...throughputOf(index) }));
  const vectors = objectsOf(table['VectorIndexes'])
    .filter((index) => index['IndexStatus'] !== 'DELETING')
    .map((index) =>
      Object.fromEntries(VECTOR_INDEX_MEMBERS.map((member) => [member, index[member]])),
    );
  const used = [table, ...local, ...global, ...vectors].flatMap(
    ({ KeySchema, SearchSchema }: Members) =>
      objectsOf(KeySchema ?? SearchSchema).map((key) => key['AttributeName']),
  );
  return {
    TableName: table['TableName'],
    KeySchema: table['KeySchema'],
    AttributeDefinitions: objectsOf(table['AttributeDefinitions']).filter((one) =>
      used.includes(one['AttributeName']),
    ),
    LocalSecondaryIndexes: local.length > 0 ? local : undefined,
    GlobalSecondaryIndexes: global.length > 0 ? global : undefined,
    VectorIndexes: vectors.length > 0 ? vectors : undefined,
    BillingMode: isOnDemand ? 'PAY_PER_REQUEST' : 'PROVISIONED',
    ...throughputOf(table),
    TableClass: membersOf(table['TableClassSummary'])['TableClass'],
  };
}

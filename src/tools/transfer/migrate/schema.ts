import { pause } from '../../client/index.ts';
import { type Members, membersOf, objectsOf } from '../../formats/index.ts';
import { Table } from '../table.ts';

const VECTOR_INDEX_MEMBERS = [
  'IndexName',
  'VectorAttribute',
  'Dimensions',
  'DistanceFunction',
  'SearchSchema',
  'Projection',
];
/** The ARN of a table in an account of AWS. Flotilla, DynamoDB Local, dynalite and LocalStack name an account of zeros. */
const OF_AWS = /^arn:aws[^:]*:dynamodb:[^:]*:(?!0{12})\d{12}:/;

/** The input of CreateTable for a copy. It has no stream, whose consumers would take every copied item for a change. */
export function definitionOf({ name, description: table }: Table): Members {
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
    TableName: name,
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

/** Throws unless a table that exists can take the items of the source. */
export async function checkTarget(source: Table, target: Table): Promise<void> {
  if (source.is(target.identity)) throw new Error('the source and the target are the same table');
  const keyOf = ({ keys }: Table) => JSON.stringify(keys.filter((key) => !key.isOfIndex));
  if (keyOf(source) !== keyOf(target))
    throw new Error('the target has this table with another key');
  if ((await target.timeToLive()) !== undefined)
    throw new Error(
      'switch off the time to live of the target, which could delete an item whose refresh is on its way',
    );
}

/** The ARN of the table's stream, if that is enabled. */
export function streamOf({ description }: Table): string | undefined {
  const { StreamSpecification, LatestStreamArn: arn } = description;
  return membersOf(StreamSpecification)['StreamEnabled'] === true && typeof arn === 'string'
    ? arn
    : undefined;
}

/** Resolves with the table's new description. */
export async function enableStream(table: Table, StreamViewType: unknown): Promise<Table> {
  const StreamSpecification = { StreamEnabled: true, StreamViewType };
  const failure = await table.call('UpdateTable', { StreamSpecification }, 'ResourceInUse').then(
    () => undefined,
    (error: unknown) => error,
  );
  // A call that was repeated is refused if the first one took effect.
  for (;;) {
    const now = await Table.find(table.client, table.name);
    if (now?.description['TableStatus'] === 'UPDATING' && !failure)
      await pause(200, table.client.retries.stopping);
    else if (now && streamOf(now) !== undefined) return now;
    else throw failure ?? new Error('the endpoint has no streams');
  }
}

/** Gives the target what had to wait for the switch. It may be repeated. */
export async function completeSettings(source: Table, target: Table): Promise<void> {
  if (lacksStream(source, target))
    await enableStream(
      target,
      membersOf(source.description['StreamSpecification'])['StreamViewType'],
    );
  if (lacksProtection(source, target))
    await target.call('UpdateTable', { DeletionProtectionEnabled: true }, 'ResourceInUse');
}

/** Whether {@link completeSettings} or {@link startExpiry} has something to do. */
export async function lacksSettings(source: Table, target: Table): Promise<boolean> {
  if (lacksStream(source, target) || lacksProtection(source, target)) return true;
  return (await source.timeToLive()) !== undefined && (await target.timeToLive()) === undefined;
}

function lacksStream(source: Table, target: Table): boolean {
  return streamOf(source) !== undefined && streamOf(target) === undefined;
}

function lacksProtection({ description: source }: Table, { description: target }: Table): boolean {
  return source['DeletionProtectionEnabled'] === true && !target['DeletionProtectionEnabled'];
}

/** The last setting of a switch, since it deletes items. It may be repeated. */
export async function startExpiry(source: Table, target: Table): Promise<void> {
  const timeToLive = await source.timeToLive();
  if (timeToLive !== undefined) await target.enableTimeToLive(timeToLive);
}

/** Reverts {@link startExpiry} after a failed switch. */
export async function stopExpiry(target: Table): Promise<void> {
  const AttributeName = await target.timeToLive();
  if (AttributeName === undefined) return;
  const TimeToLiveSpecification = { AttributeName, Enabled: false };
  await target
    .call('UpdateTimeToLive', { TimeToLiveSpecification })
    .catch(async (error: unknown) => {
      if ((await target.timeToLive()) !== undefined) throw error;
    });
}

/** The read units a second that the table is provisioned with or limited to. Emulators ignore them, and their tables often have 1 or 5. */
export function readCapacityOf({ description: table }: Table): number | undefined {
  if (!OF_AWS.test(String(table['TableArn'])) && !table['ThroughputEnforced']) return undefined;
  const isOnDemand = membersOf(table['BillingModeSummary'])['BillingMode'] === 'PAY_PER_REQUEST';
  const units = isOnDemand
    ? membersOf(table['OnDemandThroughput'])['MaxReadRequestUnits']
    : membersOf(table['ProvisionedThroughput'])['ReadCapacityUnits'];
  return Number(units) > 0 ? Number(units) : undefined;
}

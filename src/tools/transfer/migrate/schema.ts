import { pause } from '../../client/index.ts';
import { membersOf } from '../../formats/index.ts';
import { setSettings } from '../../tables/index.ts';
import { Table } from '../table.ts';

/** The ARN of a table in an account of AWS. Flotilla, DynamoDB Local, dynalite and LocalStack name an account of zeros. */
const OF_AWS = /^arn:aws[^:]*:dynamodb:[^:]*:(?!0{12})\d{12}:/;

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
export function enabledStreamArn({ description }: Table): string | undefined {
  const { StreamSpecification, LatestStreamArn: arn } = description;
  return membersOf(StreamSpecification)['StreamEnabled'] === true && typeof arn === 'string'
    ? arn
    : undefined;
}

/** Resolves with the table's new description. */
export async function enableStream(table: Table, stream: string): Promise<Table> {
  await setSettings(table.client, table.name, { stream });
  for (; ; await pause(200, table.client.retries.stopping)) {
    const now = await Table.find(table.client, table.name);
    if (now?.description['TableStatus'] === 'UPDATING') continue;
    if (now && enabledStreamArn(now) !== undefined) return now;
    throw new Error('the endpoint has no streams');
  }
}

/** Gives the target what had to wait for the switch. It may be repeated. */
export async function completeSettings(source: Table, target: Table): Promise<void> {
  const { StreamViewType } = membersOf(source.description['StreamSpecification']);
  if (lacksStream(source, target)) await enableStream(target, String(StreamViewType));
  if (lacksProtection(source, target))
    await setSettings(target.client, target.name, { protection: 'on' });
}

/** Whether {@link completeSettings} or {@link startExpiry} has something to do. */
export async function lacksSettings(source: Table, target: Table): Promise<boolean> {
  if (lacksStream(source, target) || lacksProtection(source, target)) return true;
  return (await source.timeToLive()) !== undefined && (await target.timeToLive()) === undefined;
}

function lacksStream(source: Table, target: Table): boolean {
  return enabledStreamArn(source) !== undefined && enabledStreamArn(target) === undefined;
}

function lacksProtection({ description: source }: Table, { description: target }: Table): boolean {
  return source['DeletionProtectionEnabled'] === true && !target['DeletionProtectionEnabled'];
}

/** The last setting of a switch, since it deletes items. It may be repeated. */
export async function startExpiry(source: Table, target: Table): Promise<void> {
  const ttl = await source.timeToLive();
  if (ttl !== undefined) await setSettings(target.client, target.name, { ttl });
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

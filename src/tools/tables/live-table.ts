import { type ApiClient, ignoring, pause } from '../client/index.ts';
import { type Members, membersOf, objectsOf } from '../formats/index.ts';
import type { DeclaredTable } from './declare.ts';
import type { Policies } from './definition.ts';
import { recoveryOf } from './recovery.ts';

export const POLL_MS = 200;

/** A table as the cluster has it now. */
export interface LiveTable {
  readonly description: Members;
  readonly timeToLive?: string | undefined;
  /** False only if it is known to be empty. That is asked only where it matters. */
  readonly hasItems: boolean;
  /** 0: recovery is off. This member and the next two are undefined if they are omitted. */
  readonly recoveryDays: number | undefined;
  readonly tags?: ReadonlyMap<string, string> | undefined;
  readonly policies: Policies | undefined;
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
  const { TimeToLiveDescription } = await api.call('DescribeTimeToLive', { TableName });
  const { TimeToLiveStatus, AttributeName } = membersOf(TimeToLiveDescription);
  const isOn = TimeToLiveStatus === 'ENABLED' || TimeToLiveStatus === 'ENABLING';
  return isOn ? String(AttributeName) : undefined;
}

/** Undefined: there is no such table. Settings that are omitted are not read, so that the key needs no right to them. */
export async function liveTable(
  api: ApiClient,
  { name, timeToLive: wanted }: DeclaredTable,
  omitted: readonly string[],
): Promise<LiveTable | undefined> {
  const description = await settledTable(api, name);
  if (!description) return undefined;
  const [timeToLive, recoveryDays, tags, policies] = await Promise.all([
    timeToLiveOf(api, name),
    omitted.includes('recovery') ? undefined : recoveryOf(api, name),
    omitted.includes('tags') ? undefined : tagsOf(api, description['TableArn']),
    omitted.includes('policy') ? undefined : policiesOf(api, description),
  ]);
  const hasItems = wanted === undefined || wanted === timeToLive || !(await isEmpty(api, name));
  return { description, timeToLive, hasItems, recoveryDays, tags, policies };
}

/** The ItemCount of a description leaves out a shard while that moves. */
async function isEmpty(api: ApiClient, TableName: string): Promise<boolean> {
  const input = { TableName, Select: 'COUNT', Limit: 1, ConsistentRead: true };
  const page = await api.call('Scan', input).catch(ignoring('AccessDenied'));
  return page?.['Count'] === 0 && !page['LastEvaluatedKey'];
}

/** Flotilla lists all tags on one page. */
async function tagsOf(api: ApiClient, ResourceArn: unknown): Promise<Map<string, string>> {
  return tagsIn((await api.call('ListTagsOfResource', { ResourceArn }))['Tags']);
}

export function tagsIn(list: unknown): Map<string, string> {
  return new Map(objectsOf(list).map(({ Key, Value }) => [String(Key), String(Value)]));
}

async function policiesOf(api: ApiClient, description: Members): Promise<Policies> {
  const read = (ResourceArn: unknown) =>
    api
      .call('GetResourcePolicy', { ResourceArn })
      .then(({ Policy }) => Policy as string, ignoring('PolicyNotFound'));
  const { TableArn, StreamSpecification, LatestStreamArn } = description;
  const table = await read(TableArn);
  return { table, stream: StreamSpecification ? await read(LatestStreamArn) : undefined };
}

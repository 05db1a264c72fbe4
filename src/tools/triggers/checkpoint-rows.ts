// The items of a table of checkpoints. The partition key `trigger` is `TABLE/NAME`, and the sort key `entry` is one of these:
//
//     lease       `holder`, a random id; `term`, which rises with each takeover; `renewal`, a random id;
//                 since 0.8.0 also `process`, a host and a process id, and `health`, a `SavedHealth` in JSON
//     start       `state`: a `Start` in JSON; `term`
//     a shard id  `state`: a `Position` in JSON; `term`

import { performance } from '../../platform/timers/index.ts';
import {
  type ApiClient,
  forEach,
  ignoring,
  isRefusal,
  pause,
  tryParseJson,
} from '../client/index.ts';
import { CHECKPOINTS_IN_FLIGHT, type Position, type Progress, type Start } from './checkpoints.ts';
import type { SavedHealth } from './health.ts';

/** Another process takes over when it has seen no renewal for this long. */
export const LEASE_MS = 10_000;
export const LEASE = 'lease';
export const START = 'start';
const WATCH_MS = 500;
const RENEWAL = /^[\da-f-]{36}$/;

export type Row = Readonly<
  Record<string, { readonly S?: string; readonly N?: string } | undefined>
>;

type Page = { readonly Items: readonly Row[] };

/** All that a table has of one trigger. */
export interface SavedTrigger {
  readonly table: string;
  readonly name: string;
  readonly progress: Progress;
  readonly lease: Row | undefined;
}

export function keyOf(trigger: string, entry: string): Row {
  return { trigger: { S: trigger }, entry: { S: entry } };
}

export function healthIn(lease: Row | undefined): SavedHealth {
  return Object(tryParseJson(lease?.['health']?.S ?? '{}'));
}

export function progressIn(rows: readonly Row[]): Progress {
  const progress: Progress = { start: undefined, shards: new Map() };
  for (const { entry, state } of rows) {
    if (entry?.S === undefined || state?.S === undefined) continue;
    if (entry.S === START) progress.start = JSON.parse(state.S) as Start;
    else progress.shards.set(entry.S, JSON.parse(state.S) as Position);
  }
  return progress;
}

export async function rowsOf(
  client: ApiClient,
  TableName: string,
  trigger: string,
): Promise<Row[]> {
  const rows: Row[] = [];
  const pages = client.pages<Page>('Query', {
    TableName,
    KeyConditionExpression: '#trigger = :trigger',
    ExpressionAttributeNames: { '#trigger': 'trigger' },
    ExpressionAttributeValues: { ':trigger': { S: trigger } },
    ConsistentRead: true,
  });
  for await (const { Items } of pages) rows.push(...Items);
  return rows;
}

export async function leaseOf(
  client: ApiClient,
  TableName: string,
  trigger: string,
): Promise<Row | undefined> {
  const input = { TableName, Key: keyOf(trigger, LEASE), ConsistentRead: true };
  return (await client.call<{ readonly Item?: Row }>('GetItem', input)).Item;
}

/** Whether a trigger has started, as far as the key may know. */
export async function hasStarted(
  client: ApiClient,
  TableName: string,
  trigger: string,
): Promise<boolean> {
  const input = { TableName, Key: keyOf(trigger, START), ConsistentRead: true };
  const output = await client
    .call('GetItem', input)
    .catch(ignoring('ResourceNotFound', 'AccessDenied'));
  return output?.['Item'] !== undefined;
}

/** The cluster shows the keys of these rows to those who may only watch, so an item of an application must not pass for one. */
function isCheckpoint({ trigger, entry, term, renewal, state }: Row): boolean {
  if (!term?.N || !trigger?.S?.includes('/')) return false;
  if (entry?.S === LEASE) return RENEWAL.test(renewal?.S ?? '');
  const { streamArn, kind } = Object(tryParseJson(state?.S ?? ''));
  if (entry?.S === START) return typeof streamArn === 'string';
  return entry?.S?.startsWith('shardId-') === true && typeof kind === 'string';
}

/** The triggers of a table, by their tables and names. A missing table has none, and so has an application's table with the same key. */
export async function savedTriggers(client: ApiClient, TableName: string): Promise<SavedTrigger[]> {
  const found: Row[] = [];
  const pages = client.pages<Page>('Scan', { TableName, ConsistentRead: true });
  try {
    for await (const { Items } of pages) {
      const own = Items.filter(isCheckpoint);
      if (own.length === 0 && Items.length > 0) break;
      found.push(...own);
    }
  } catch (error) {
    if (!isRefusal(error, 'ResourceNotFound')) throw error;
  }
  const byKey = Map.groupBy(found, ({ trigger }) => trigger?.S as string);
  return [...byKey.keys()].sort().map((key) => {
    const rows = byKey.get(key) as Row[];
    const [table = '', name = ''] = key.split(/\/(.*)/s);
    const lease = rows.find(({ entry }) => entry?.S === LEASE);
    return { table, name, progress: progressIn(rows), lease };
  });
}

/** Whether a process holds the lease. No clocks are compared: this waits for a renewal for as long as a standby would. */
export async function isHeld(
  client: ApiClient,
  TableName: string,
  { table, name, lease: first }: Pick<SavedTrigger, 'table' | 'name' | 'lease'>,
): Promise<boolean> {
  const { stopping } = client.retries;
  const began = performance.now();
  for (let lease = first, askedAt = began; lease?.['holder']; ) {
    if (lease['renewal']?.S !== first?.['renewal']?.S) return true;
    if (askedAt - began >= LEASE_MS) break;
    await pause(WATCH_MS, stopping);
    stopping?.throwIfAborted();
    askedAt = performance.now();
    lease = await leaseOf(client, TableName, `${table}/${name}`);
  }
  return false;
}

/** Deletes the checkpoints of a trigger. Rejects if it has none, or if it runs. */
export async function forgetTrigger(
  client: ApiClient,
  TableName: string,
  table: string,
  name: string,
): Promise<void> {
  const trigger = `${table}/${name}`;
  const rows = await rowsOf(client, TableName, trigger);
  if (rows.length === 0)
    throw new Error(`${TableName} has no trigger ${name} of the table ${table}`);
  const lease = rows.find(({ entry }) => entry?.S === LEASE);
  if (await isHeld(client, TableName, { table, name, lease }))
    throw new Error(`the trigger ${name} is running: stop it first`);
  // Without its start, a trigger discards the other rows itself. So an interruption leaves no half of a position.
  const remove = (entry: string) =>
    client.call('DeleteItem', { TableName, Key: keyOf(trigger, entry) });
  await remove(START);
  const others = rows.map(({ entry }) => entry?.S as string).filter((entry) => entry !== START);
  await forEach(others, CHECKPOINTS_IN_FLIGHT, remove);
}

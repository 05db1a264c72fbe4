import {
  type ApiClient,
  type ApiRefusal,
  forEach,
  ignoring,
  isRefusal,
  pause,
} from '../client/index.ts';
import { type Members, membersOf, objectsOf, vectorIndexesOf } from '../formats/index.ts';
import { carryOut, checkPlan, planOf, StepFailure, setSettings } from './apply.ts';
import type { DeclaredTable } from './declare.ts';
import { errorAt, failingAt } from './error-at.ts';
import { faultyPathIn, placeOfItems } from './items.ts';
import { describeTable } from './live-table.ts';
import { planTable } from './plan.ts';
import { keyNamesIn } from './plan-indexes.ts';

/** Why a node reports that it is not ready until {@link createTables} is done. */
export const TABLES_PENDING = 'the tables are being created';

const TABLES_IN_FLIGHT = 16;
/** The maximum number of items in flight for each table. */
const ITEMS_IN_FLIGHT = 64;
const RECOVERY_POLL_MS = 2;
/** A local cluster has one stack, which takes any table without an owner. Its template decides all conflicts. */
const LOCAL = { stack: 'local', adopt: true, overwrite: true } as const;

interface LocalOptions {
  /** Tells the period of a table's recovery as the first node knows it, if the caller can see that. */
  readonly recoveryDaysIn?: (table: string) => number | undefined;
  readonly allowDelete?: readonly string[] | undefined;
  /** Tables in memory never meet a changed template, and so need no record. */
  readonly memory?: boolean | undefined;
}

/**
 * Creates the tables that are missing, with their items, through the first of the nodes. Resolves when all nodes serve them. `notice` is
 * told of each table that exists and differs. Resolves with the names of the tables that existed.
 */
export async function createTables(
  nodes: readonly ApiClient[],
  tables: readonly DeclaredTable[],
  notice: (message: string) => void,
  { recoveryDaysIn = () => undefined, allowDelete, memory }: LocalOptions = {},
): Promise<string[]> {
  const [api, ...others] = nodes;
  const existing: string[] = [];
  if (!api || tables.length === 0) return existing;
  const hasRecord = (table: DeclaredTable) => table.isOfTemplate && !memory;
  await forEach(tables, TABLES_IN_FLIGHT, async (table) => {
    const { name, timeToLive: ttl } = table;
    const input = hasRecord(table) ? planTable(table, undefined, LOCAL).result : table.input;
    const isNew = await create(api, input).catch(failingAt(`the table ${name} cannot be created`));
    await whenActive(api, name);
    if (!isNew) {
      existing.push(name);
      return;
    }
    // Items that expired while the indexes are awaited would never be found there.
    try {
      await seed(api, others, table);
      if (ttl !== undefined)
        await setSettings(api, name, { ttl }).catch(
          failingAt(`the table ${name} cannot get its time to live`),
        );
    } catch (error) {
      // The next start would find the table and leave it half filled.
      await remove(api, name).catch(() => {});
      throw error;
    }
  });
  // This comes after the items, so that the earliest time that can be restored has them.
  await forEach(tables, TABLES_IN_FLIGHT, (table) => startRecovery(api, table, recoveryDaysIn));
  await forEach(tables, TABLES_IN_FLIGHT, async (table) => {
    const { name, policies } = table;
    if (existing.includes(name) || hasRecord(table))
      await bringUpToDate(nodes, table, existing.includes(name), notice, allowDelete);
    else if (policies)
      await setSettings(api, name, {
        policy: policies.table,
        'stream-policy': policies.stream,
      }).catch((error: unknown) =>
        notice(`${errorAt(name, error).message}; the policies of this table are ignored`),
      );
  });
  await learnMap(others);
  return existing;
}

/** Changes a table as `flotilla apply` does. What that command would refuse is only reported, so that the cluster still starts. */
async function bringUpToDate(
  [first, ...others]: readonly ApiClient[],
  table: DeclaredTable,
  isOld: boolean,
  notice: (message: string) => void,
  allowDelete: readonly string[] | undefined,
): Promise<void> {
  const api = first as ApiClient;
  const { name, isOfTemplate } = table;
  const options = { ...LOCAL, allowDelete, without: ['encryption'] };
  const plan = await planOf(api, table, options);
  const { obstacle, unallowed, drift } = plan;
  const changes = plan.steps.flatMap(({ text, call, role }) => (call && !role ? text : []));
  const leave = (reason: string) => notice(`the table ${name} is left as it is: ${reason}`);
  const kept = drift.map((one) => `keep ${one.name}, where ${one.text}`);
  if (!isOfTemplate && changes.length + kept.length > 0)
    leave(`flotilla apply would ${[...changes, ...kept].join('; ')}`);
  if (!isOfTemplate) return;
  for (const text of kept) notice(`${name}: ${text}`);
  if (obstacle !== undefined) return leave(obstacle);
  if (unallowed.length > 0)
    return leave(
      `to ${changes.join('; ')}, give --allow-delete ${unallowed.join(',')} to flotilla dev`,
    );
  await checkPlan(api, plan).catch(async (error: unknown) => {
    // A template that is written for AWS may name roles and services.
    if (!(error instanceof StepFailure) || error.step.setting !== 'policy') throw error;
    notice(`${error.message}; the policies of this table are ignored`);
    options.without.push('policy');
    await checkPlan(api, await planOf(api, table, options));
  });
  await carryOut(api, table, options, ({ text }) => {
    if (isOld && changes.includes(text)) notice(`${name}: ${text}`);
  });
  if (plan.steps.some(({ call }) => call?.[0] === 'CreateTable')) await seed(api, others, table);
}

/** Deletes all tables, even those that are protected against it. */
export async function deleteAllTables(nodes: readonly ApiClient[]): Promise<void> {
  const [api, ...others] = nodes;
  if (!api) return;
  for (;;) {
    const names = (await api.call('ListTables', {}))['TableNames'] as readonly string[];
    if (names.length === 0) return learnMap(others);
    await forEach(names, TABLES_IN_FLIGHT, (name) =>
      remove(api, name)
        .catch(ignoring('ResourceNotFound'))
        .catch(failingAt(`the table ${name} cannot be deleted`)),
    );
  }
}

/** Resolves with false if the table exists. */
async function create(api: ApiClient, input: Members): Promise<boolean> {
  // CreateTable alone cannot tell: if it is repeated after an error, it may find the table that it has made.
  const existed = (await describeTable(api, String(input['TableName']))) !== undefined;
  try {
    await api.call('CreateTable', input);
    return true;
  } catch (error) {
    if (!isRefusal(error, 'ResourceInUse')) throw error;
    return !existed && (error as ApiRefusal).wasRepeated;
  }
}

/** The response waits about a second for the first time that can be restored. Each reset need only wait until recovery is on. */
async function startRecovery(
  api: ApiClient,
  { name, recoveryDays }: DeclaredTable,
  recoveryDaysIn: (table: string) => number | undefined,
): Promise<void> {
  if (recoveryDays === undefined) return;
  let hasEnded = false;
  const call = setSettings(api, name, { recovery: `${recoveryDays}` }).finally(() => {
    hasEnded = true;
  });
  call.catch(() => {});
  for (; !hasEnded; await pause(RECOVERY_POLL_MS))
    if (recoveryDaysIn(name) === recoveryDays) return;
  await call.catch(failingAt(`the table ${name} cannot get point-in-time recovery`));
}

async function remove(api: ApiClient, TableName: string): Promise<void> {
  const busy = 'ResourceInUse';
  try {
    await api.call('DeleteTable', { TableName }, busy);
  } catch (error) {
    if (!isRefusal(error, 'Validation')) throw error;
    await api.call('UpdateTable', { TableName, DeletionProtectionEnabled: false }, busy);
    await api.call('DeleteTable', { TableName }, busy);
  }
}

/** Resolves with the description of the table. */
async function whenActive(api: ApiClient, TableName: string): Promise<Members> {
  const backoff = api.backoff();
  for (;;) {
    const table = membersOf((await api.call('DescribeTable', { TableName }))['Table']);
    if (table['TableStatus'] !== 'CREATING') return table;
    if (!(await backoff.pause())) throw new Error(`the table ${TableName} does not become active`);
  }
}

async function seed(
  api: ApiClient,
  others: readonly ApiClient[],
  table: DeclaredTable,
): Promise<void> {
  const { name: TableName, input, items, itemsFile } = table;
  if (items.length === 0) return;
  await forEach(items, ITEMS_IN_FLIGHT, async (Item, i) => {
    await api.call('PutItem', { TableName, Item }).catch((error: unknown) => {
      const placed = errorAt(
        `${placeOfItems(TableName, itemsFile)}[${i}]${faultyPathIn(Item)}`,
        error,
      );
      // The position alone does not find an item of a model, whose facets are merged into one list.
      const keyNames = objectsOf(input['KeySchema']).map((key) => String(key['AttributeName']));
      const key = JSON.stringify(Object.fromEntries(keyNames.map((name) => [name, Item[name]])));
      throw new Error(`${placed.message}; the key of this item is ${key}`, { cause: error });
    });
  });
  // After these, even an eventually consistent read finds the items. A consistent read lets a node's replicas catch up.
  await learnMap(others);
  await Promise.all([
    ...[api, ...others].map((node) => whenIndexed(node, table)),
    ...others.map((other) => count(other, { TableName, ConsistentRead: true })),
  ]);
}

/** Reads of indexes may not wait for writes, or not long enough, so the entries are counted. */
async function whenIndexed(api: ApiClient, { name, input, items }: DeclaredTable): Promise<void> {
  const whenFilled = async (index: unknown, keys: unknown[], entries: () => Promise<number>) => {
    const wanted = items.filter((item) => keys.every((key) => item[String(key)] !== undefined));
    for (const backoff = api.backoff(); (await entries()) < wanted.length; )
      if (!(await backoff.pause())) throw new Error(`the index ${index} of ${name} lacks items`);
  };
  for (const index of objectsOf(input['GlobalSecondaryIndexes'])) {
    const { IndexName } = index;
    await whenFilled(IndexName, [...keyNamesIn([index])], () =>
      count(api, { TableName: name, IndexName }),
    );
  }
  // A vector index cannot be scanned.
  for (const { name: index, partition, vector } of vectorIndexesOf(input))
    await whenFilled(index, [vector.attribute, ...partition.map((key) => key.name)], async () => {
      const described = objectsOf((await whenActive(api, name))['VectorIndexes']);
      return Number(described.find((one) => one['IndexName'] === index)?.['ItemCount'] ?? 0);
    });
}

async function count(api: ApiClient, input: Members): Promise<number> {
  let sum = 0;
  for await (const page of api.pages<{ Count: number }>('Scan', { ...input, Select: 'COUNT' }))
    sum += page.Count;
  return sum;
}

/** ListTables is linearizable, so that it makes a node fetch the newest map. */
async function learnMap(nodes: readonly ApiClient[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.call('ListTables', { Limit: 1 })));
}

import { compareBytes } from '../../base/bytes/index.ts';
import { type Timestamp, toMs } from '../../base/ports/index.ts';
import { RealDate } from '../../platform/timers/index.ts';
import {
  type ApiClient,
  ApiRefusal,
  isTransient,
  REGIONS_PATH,
  type RegionEndpoints,
  tryParseJson,
  Unreachable,
} from '../client/index.ts';
import type { Members } from '../formats/index.ts';
import { scanPositionOf } from './replica-comparison.ts';
import { Table } from './table.ts';

const BATCH = { writes: 100, bytes: 1024 * 1024 };

export interface RecoveryClient {
  readonly region: string;
  readonly api: ApiClient;
  readonly endpoints: RegionEndpoints;
}

/** One line of the list that an operator reviews. A deletion has no `Item`. */
export interface UnsentWrite {
  readonly table: string;
  readonly action: 'put' | 'delete';
  readonly time: string;
  readonly Key: Members;
  readonly Item?: Members | undefined;
  /** The older item that the survivor has. */
  readonly Replaces?: unknown;
  readonly timestamp: Timestamp;
}

interface Version extends Pick<UnsentWrite, 'Key' | 'Item' | 'timestamp'> {
  readonly isExpiry: boolean;
}

interface Description {
  readonly uuid: string;
  readonly members: readonly { readonly uuid: string; readonly state: string }[];
  readonly retainedFor: readonly string[];
  /** All regions had all writes up to this timestamp. */
  readonly after: Timestamp;
}

/** The writes of a removed region that are newer than the survivor's item or tombstone. Both tables are read side by side. */
export async function* unsentWrites(
  table: string,
  survivor: RecoveryClient,
  removed: RecoveryClient,
  warn: (message: string) => void,
): AsyncGenerator<UnsentWrite> {
  const { after, others } = await commonPast(table, survivor, removed);
  if (others.length > 0)
    warn(
      `also removed: ${others.join(', ')}. Import all lists with one command, since an imported write beats those that are imported later.`,
    );
  const described = await Table.describe(survivor.api, table);
  const names = described.keyNames;
  const own = versionsIn(survivor, table, after);
  let known = (await own.next()).value;
  for await (const { Key, Item, timestamp, isExpiry } of versionsIn(removed, table, after)) {
    const place = scanPositionOf(Key, names);
    const orderOf = (other: Version) => compareBytes(scanPositionOf(other.Key, names), place);
    while (known && orderOf(known) < 0) known = (await own.next()).value;
    if (isExpiry || (known && orderOf(known) === 0 && known.timestamp >= timestamp)) continue;
    const { Item: Replaces } = await survivor.api.call('GetItem', {
      TableName: table,
      Key,
      ConsistentRead: true,
    });
    // A write that changes nothing here may still beat one in another region's list.
    if (others.length === 0 && JSON.stringify(Item) === JSON.stringify(Replaces)) continue;
    const time = new RealDate(toMs(timestamp)).toISOString();
    yield { table, action: Item ? 'put' : 'delete', time, Key, Item, Replaces, timestamp };
  }
  await described.checkSame();
}

/** Reads the lists once, and resolves with a second pass that has only the newest write of each key. An older one would otherwise beat it by being imported first. */
export async function newestWrites(
  read: () => AsyncIterable<UnsentWrite>,
): Promise<AsyncIterable<UnsentWrite>> {
  const nameOf = (key: Members) =>
    JSON.stringify(
      Object.keys(key)
        .sort()
        .map((name) => key[name]),
    );
  const newest = new Map<string, Timestamp>();
  for await (const { Key, timestamp } of read()) {
    const name = nameOf(Key);
    newest.set(name, Math.max(timestamp, newest.get(name) ?? timestamp));
  }
  return (async function* () {
    for await (const write of read())
      if (newest.get(nameOf(write.Key)) === write.timestamp) yield write;
  })();
}

/** Resolves with the number of writes. Each takes effect only if its key has had no later one, so that an import can be repeated, and can run beside clients. */
export async function importUnsent(
  table: string,
  survivor: RecoveryClient,
  unsent: AsyncIterable<UnsentWrite>,
): Promise<number> {
  let count = 0;
  let [writes, bytes] = [[] as object[], 0];
  for await (const { Key, Item, timestamp } of unsent) {
    count++;
    writes.push({ Key, Item, timestamp });
    bytes += JSON.stringify(Item ?? Key).length;
    if (writes.length < BATCH.writes && bytes < BATCH.bytes) continue;
    await ask(survivor, { kind: 'import', table, writes });
    [writes, bytes] = [[], 0];
  }
  if (writes.length > 0) await ask(survivor, { kind: 'import', table, writes });
  return count;
}

async function commonPast(
  table: string,
  survivor: RecoveryClient,
  removed: RecoveryClient,
): Promise<{ readonly after: Timestamp; readonly others: readonly string[] }> {
  const here = await ask<Description>(survivor, { kind: 'describe', table });
  const there = await ask<Description>(removed, { kind: 'describe', table });
  if (here.members.find(({ uuid }) => uuid === there.uuid)?.state !== 'removed')
    throw new Error(
      `${table} in ${removed.region} is not a replica that ${survivor.region} has removed`,
    );
  if (!here.retainedFor.includes(removed.region))
    throw new Error(
      `${survivor.region} has not kept its deletions since the removal of ${removed.region}: export both tables, and compare the files`,
    );
  const others = here.retainedFor.filter((region) => region !== removed.region);
  return { after: Math.max(here.after, there.after), others };
}

async function* versionsIn(
  client: RecoveryClient,
  table: string,
  after: Timestamp,
): AsyncGenerator<Version, undefined> {
  let from: string | undefined;
  do {
    const page = await ask<{ versions: Version[]; next?: string }>(client, {
      kind: 'versions',
      table,
      after,
      from,
    });
    yield* page.versions;
    from = page.next;
  } while (from !== undefined);
}

async function ask<Response>(
  { region, api, endpoints }: RecoveryClient,
  request: object,
): Promise<Response> {
  const post = {
    path: REGIONS_PATH,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
    isIdempotent: true,
  };
  for (const backoff = api.backoff(); ; ) {
    try {
      const { status, body } = await endpoints.post(post);
      const response = Object(tryParseJson(body.toString()));
      if (status === 415) throw new Error(`${region}: not all of its nodes are upgraded`);
      if (status !== 200) throw new ApiRefusal(region, status, response, false);
      if (response.kind === 'done') return response;
      throw new (response.kind === 'busy' ? Unreachable : Error)(`${region}: ${response.reason}`);
    } catch (error) {
      if (!isTransient(error) || !(await backoff.pause())) throw error;
    }
  }
}

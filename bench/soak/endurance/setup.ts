/** Brings the shop into production on the released build. The items are loaded once, and each run begins with a copy of the directories. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { NAMED_POLICIES } from '../../../src/api/policy/index.ts';
import { type ApiClient, forEach } from '../../../src/tools/client/index.ts';
import { evict } from '../../harness/device.ts';
import { run } from '../../harness/processes.ts';
import { until } from '../../systems/system.ts';
import { BATCH_ITEMS } from '../load/request-maker.ts';
import { addReplicas } from '../regions/replicas.ts';
import type { Deployment } from './deployment.ts';
import { untilGreen } from './doctor.ts';
import type { Options } from './options.ts';
import type { Output } from './output.ts';
import { type Catalog, type Contents, itemOf } from './shop/tables.ts';

const BATCHES_IN_FLIGHT = 8;
const BATCHES_PER_REPORT = 2_000;
const ITEM_ACTIONS = ['GetItem', 'PutItem', 'UpdateItem', 'DeleteItem', 'Query', 'SearchVectors'];
/** Release 0.3.0 does not know this policy by its name. */
const PEER_POLICY: unknown = JSON.parse(NAMED_POLICIES.get('replicate') as string);
const SHOP_POLICY = {
  Version: '2012-10-17',
  Statement: [
    {
      Effect: 'Allow',
      Action: ITEM_ACTIONS.map((name) => `dynamodb:${name}`),
      Resource: 'arn:aws:dynamodb:*:*:table/*',
    },
    { Effect: 'Allow', Action: 'dynamodb:*', Resource: 'arn:aws:dynamodb:*:*:table/campaign-*' },
  ],
};

/** The name changes with the tables and their items, so that an outdated cache is not used. */
export function cacheOf({ filled, data, release }: Options, catalog: Catalog): string {
  const tables = Object.values(catalog).map((contents) => [contents, itemOf(contents, 10, 1)]);
  const digest = createHash('sha256')
    .update(JSON.stringify([tables, SHOP_POLICY]))
    .digest('hex');
  return join(
    filled || join(data, 'flotilla-endurance-cache'),
    `${release}-${catalog.orders.count}-${digest.slice(0, 8)}`,
  );
}

export async function setUp(
  deployment: Deployment,
  catalog: Catalog,
  cache: string,
  output: Output,
): Promise<void> {
  const { directory, regions, main, remote } = deployment;
  if (existsSync(cache)) {
    output.say(`copying ${cache}`);
    await copy(cache, directory);
  } else {
    output.say(`loading ${cache}`);
    await form(deployment);
    await createTables(main.api, catalog, output);
    await deployment.stop();
    await copy(directory, `${cache}.partial`);
    renameSync(`${cache}.partial`, cache);
  }
  // Pages that are cached already would not count towards the memory of the nodes.
  for (const { data } of deployment.members) evict(data);
  for (const region of regions) await region.setPeer(deployment.peerOf(region));
  await Promise.all(
    regions.flatMap((region) => region.members.map((member) => region.start(member))),
  );
  await addReplicas('sessions', new Map([main, remote].map(({ name, api }) => [name, api])));
  output.say('taking the first backups');
  await protect(deployment, catalog);
}

async function copy(from: string, to: string): Promise<void> {
  rmSync(to, { recursive: true, force: true });
  mkdirSync(to, { recursive: true });
  await run('cp', ['-a', `${from}/.`, to]);
}

/** Starts new clusters without limits on their memory, and creates their keys. */
async function form(deployment: Deployment): Promise<void> {
  const { regions, main } = deployment;
  for (const region of regions) {
    mkdirSync(region.path('store'), { recursive: true });
    await region.flotilla('keys', 'master', region.path('master.key'));
    await region.issueCertificates();
  }
  for (const region of regions) {
    const peer = deployment.peerOf(region);
    const founders = { 'initial-cluster': region.members.map((one) => `${one.name}=${one.peer}`) };
    await region.setPeer(peer, false);
    await Promise.all(region.members.map((member) => region.start(member, founders, false)));
    await untilGreen(region, ['groups', 'levels']);
    await region.issueKey('create', 'operator', '--policy', 'admin');
    await region.issueKey('create', 'prometheus', '--policy', 'monitor');
    for (const [name, policy] of Object.entries({ shop: SHOP_POLICY, [peer.name]: PEER_POLICY })) {
      await region.install('policy.json', JSON.stringify(policy));
      await region.issueKey('create', name, '--policy', region.path('policy.json'));
    }
  }
  await main.issueKey('create', 'trigger', '--policy', 'read-write');
}

async function createTables(api: ApiClient, catalog: Catalog, output: Output): Promise<void> {
  for (const contents of Object.values(catalog)) {
    await api.call('CreateTable', { ...contents.definition, DeletionProtectionEnabled: true });
    await load(api, contents, output);
  }
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' };
  await api.call('UpdateTable', { TableName: 'orders', StreamSpecification }, 'ResourceInUse');
  const TimeToLiveSpecification = { Enabled: true, AttributeName: 'expires' };
  await api.call('UpdateTimeToLive', { TableName: 'sessions', TimeToLiveSpecification });
}

async function load(api: ApiClient, contents: Contents, output: Output): Promise<void> {
  const { count, definition } = contents;
  const firsts = Array.from({ length: Math.ceil(count / BATCH_ITEMS) }, (_, i) => i * BATCH_ITEMS);
  await forEach(firsts, BATCHES_IN_FLIGHT, async (first, batch) => {
    if (batch % BATCHES_PER_REPORT === 0)
      output.say(`${definition.TableName}: ${first} of ${count} items`);
    const puts = Array.from({ length: Math.min(BATCH_ITEMS, count - first) }, (_, i) => ({
      PutRequest: { Item: itemOf(contents, first + i, 1) },
    }));
    const backoff = api.backoff();
    let RequestItems: object = { [definition.TableName]: puts };
    do {
      const response = await api.call('BatchWriteItem', { RequestItems }, 'ResourceNotFound');
      RequestItems = Object(response['UnprocessedItems']);
      if (Object.keys(RequestItems).length === 0) return;
    } while (await backoff.pause());
    throw new Error(`${definition.TableName} accepts no more items`);
  });
}

/** This cannot be cached: a cluster on copied directories begins a new archive, and the doctor then warns for a day. */
async function protect({ main }: Deployment, catalog: Catalog): Promise<void> {
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
  for (const TableName of Object.keys(catalog))
    await main.api.call('UpdateContinuousBackups', { TableName, PointInTimeRecoverySpecification });
  await main.flotilla('backup', 'schedule', '--every', '24h', '--keep', '7');
  const isBackedUp = async () => {
    const input = { TableName: 'orders', BackupType: 'ALL' };
    const list = await main.api.call<{ BackupSummaries: { BackupStatus: string }[] }>(
      'ListBackups',
      input,
    );
    return list.BackupSummaries.some(({ BackupStatus }) => BackupStatus === 'AVAILABLE');
  };
  await until('the first backup is complete', isBackedUp, { attempts: 1_800, pauseMs: 1_000 });
  await untilGreen(main, ['backups'], 1_800);
}

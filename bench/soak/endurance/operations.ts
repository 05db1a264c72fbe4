/** The routine tasks of an operator, with the steps of the manual. */
import { readFile, rm } from 'node:fs/promises';
import type { DescribeContinuousBackupsOutput, TableDescription } from '@aws-sdk/client-dynamodb';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import type { ApiClient } from '../../../src/tools/client/index.ts';
import { sleep } from '../../harness/proc.ts';
import { until } from '../../systems/system.ts';
import { complaintsOf, untilGreen } from './doctor.ts';
import type { Member } from './member.ts';
import type { Region } from './region.ts';
import type { Scene } from './scene.ts';
import { definitionOf, indexOn } from './shop/tables.ts';
import { scan } from './shop/workload.ts';

const HALF_AN_HOUR = { attempts: 1_800, pauseMs: 1_000 };
/** The time of a restore lies this far from the snapshots of the books before and after it. */
const CLOCK_MARGIN_MS = 250;

export async function upgrade({ deployment, shop }: Scene, tree: string): Promise<void> {
  for (const region of deployment.regions) {
    region.tree = tree;
    shop.sessions.isRemoteClosed = region === deployment.remote;
    for (const member of region.members) {
      await untilGreen(region, ['groups']);
      await member.terminate();
      await region.start(member);
    }
    await untilGreen(region, ['groups', 'levels']);
    const { level } = JSON.parse(await region.flotilla('status', '--json'));
    if (level !== NEWEST_LEVEL) throw new Error(`${region.name} is at level ${level}`);
  }
  shop.sessions.isRemoteClosed = false;
}

export async function replaceNode({ deployment, violations }: Scene, old: Member): Promise<void> {
  const { main, remote, spare } = deployment;
  const peers = main.members.map(({ peer }) => peer);
  spare.zone = old.zone;
  await main.issueCertificates([spare]);
  await main.start(spare, { join: peers });
  main.members = [...main.members, spare];
  await main.flotilla('nodes', 'drain', old.name, '--wait');
  main.members = main.members.filter((member) => member !== old);
  deployment.spare = old;
  await remote.setPeer(main);
  old.mayEnd();
  await main.flotilla('nodes', 'remove', old.name);
  await until(`the removed node ${old.name} exits`, async () => old.pid === undefined);
  await violations.attempt('files', () => main.flotilla('audit', 'verify', old.audit));
  await rm(old.directory, { recursive: true });
}

/** Adds a third index to the orders, which a tenth of them are in. It first deletes the one that an earlier event has added. */
export async function addIndex({
  deployment: { main },
  shop,
  violations,
  output,
}: Scene): Promise<void> {
  const index = indexOn('coupon');
  const { IndexName } = index;
  const { TableName, AttributeDefinitions } = definitionOf('orders', 'coupon');
  const change = async (input: object, status: string | undefined) => {
    await main.api.call('UpdateTable', { TableName, ...input });
    await untilTable(
      main.api,
      TableName,
      ({ GlobalSecondaryIndexes: all }) =>
        all?.find((one) => one.IndexName === IndexName)?.IndexStatus === status,
    );
  };
  if (shop.orders.indexed.delete('coupon'))
    await change({ GlobalSecondaryIndexUpdates: [{ Delete: { IndexName } }] }, undefined);
  await change(
    { AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create: index }] },
    'ACTIVE',
  );
  shop.orders.indexed.add('coupon');
  output.say('the index is active, and the doctor compares it');
  for (const complaint of await complaintsOf(main, '--checks', 'indexes', '--table', TableName))
    violations.add('indexes', complaint);
}

/** Rotates the certificates, the master key, and the keys of the peer and of the shop, in both regions. */
export async function rotate({ deployment, shop }: Scene): Promise<void> {
  const grace = ['--grace', '30s'];
  for (const region of deployment.regions) {
    const peer = deployment.peerOf(region);
    await reloaded(region, 'TLS files were reloaded', () => region.issueCertificates());
    await rotateMasterKey(region);
    await region.issueKey('rotate', peer.name, ...grace);
    await reloaded(peer, 'peers were reloaded', () => peer.setPeer(region));
    await region.issueKey('rotate', 'shop', ...grace);
    shop.loadKey(region);
  }
  await deployment.backups.renew();
}

async function rotateMasterKey(region: Region): Promise<void> {
  const [file, notice] = [region.path('master.key'), 'the master keys are now'];
  await reloaded(region, notice, () => region.flotilla('keys', 'master', file, '--add'));
  await region.flotilla('keys', 'reseal');
  const retired = (await readFile(file, 'utf8')).replace(/^[0-9a-f]/m, 'retired $&');
  await reloaded(region, notice, () => region.install('master.key', retired));
}

async function reloaded(
  { members }: Region,
  notice: string,
  change: () => Promise<unknown>,
): Promise<void> {
  await Promise.all([...members.map((member) => member.logs(notice)), change()]);
}

/** Restores the accounts to a time at which transfers were in flight, and compares them with the books of that time. */
export async function restore({ deployment, shop }: Scene): Promise<void> {
  const { api } = deployment.main;
  const { books } = shop.accounts;
  const before = books.snapshot();
  await sleep(CLOCK_MARGIN_MS);
  const time = Date.now();
  await sleep(CLOCK_MARGIN_MS);
  const after = books.snapshot();
  const isArchived = async () => {
    const { ContinuousBackupsDescription: backups } =
      await api.call<DescribeContinuousBackupsOutput>('DescribeContinuousBackups', {
        TableName: 'accounts',
      });
    return 1000 * Number(backups?.PointInTimeRecoveryDescription?.LatestRestorableDateTime) >= time;
  };
  await until('the archive has the time of the restore', isArchived, { pauseMs: 500 });
  const TableName = `accounts-at-${time}`;
  await api.call('RestoreTableToPointInTime', {
    SourceTableName: 'accounts',
    TargetTableName: TableName,
    RestoreDateTime: time / 1000,
  });
  await untilTable(api, TableName, ({ TableStatus }) => TableStatus === 'ACTIVE');
  await books.checkTable(scan(api, TableName), 'restores', before, after);
  await api.call('DeleteTable', { TableName });
}

function untilTable(
  api: ApiClient,
  TableName: string,
  isDone: (table: TableDescription) => boolean,
): Promise<void> {
  const describe = () => api.call<{ Table: TableDescription }>('DescribeTable', { TableName });
  return until(
    `the change of ${TableName} has ended`,
    async () => isDone((await describe()).Table),
    HALF_AN_HOUR,
  );
}

import { utf8, utf8Text } from '../../src/base/bytes/index.ts';
import { backupLines } from '../../src/cli/backups/backup-status.ts';
import { transfersOf } from '../../src/state/controller/index.ts';
import { BackupWorld, ON } from './backups.ts';
import { mapOf } from './nodes.ts';
import { tableWithKey } from './streams.ts';
import { statusOf } from './world.ts';

type Description = Readonly<Record<string, string>>;
type Noun = 'Export' | 'Import';

export const importOf = (S3KeyPrefix: string, name = 'copy', more: object = {}) => ({
  S3BucketSource: { S3Bucket: 'exchange', S3KeyPrefix },
  InputFormat: 'DYNAMODB_JSON',
  TableCreationParameters: { ...tableWithKey(name), ...more },
});
export const line = (pk: string, v: string) =>
  `${JSON.stringify({ Item: { pk: { S: pk }, v: { S: v } } })}\n`;
export const lines = (count: number, v: string) =>
  Array.from({ length: count }, (_, i) => line(`k${i}`, v)).join('');
export const comparable = (text: string) =>
  text
    .split('\n')
    .flatMap((one) => (one ? JSON.stringify(Object.entries(JSON.parse(one).Item).sort()) : []))
    .sort();

/** A world with a backup store, and the steps of tests of exports and imports. */
export async function started(
  seed: number,
  options: Parameters<typeof BackupWorld.start>[1] = { nodes: 1 },
) {
  const one = await BackupWorld.start(seed, options);
  const { world, store } = one;
  const jobs = () => transfersOf(mapOf(world)).jobs;
  const descriptionIn = (body: object) => Object.values(body)[0] as Description;
  const begin = async (noun: Noun, parameters: object) =>
    descriptionIn(
      await one.ok(noun === 'Export' ? 'ExportTableToPointInTime' : 'ImportTable', parameters),
    )[`${noun}Arn`] as string;
  const ended = async (arn: string) => {
    await world.settle(one.backups.map());
    await world.until(() => jobs().length === 0, 4_000_000);
    const noun = arn.includes('/export/') ? 'Export' : 'Import';
    return descriptionIn(await one.ok(`Describe${noun}`, { [`${noun}Arn`]: arn }));
  };
  const textUnder = (prefix: string) =>
    [...store.plain.files]
      .flatMap(([name, bytes]) => (name.startsWith(prefix) ? utf8Text(bytes) : []))
      .join('');
  const dataOf = (arn: string) => `AWSDynamoDB/${arn.slice(-23)}/data/`;
  return {
    one,
    world,
    store,
    jobs,
    begin,
    ended,
    dataOf,
    textUnder,
    exported: (arn: string) => comparable(textUnder(`buckets/exchange/${dataOf(arn)}`)),
    put: (key: string, text: string) => store.plain.put(`buckets/exchange/${key}`, utf8(text)),
    status: async () => backupLines(await statusOf(world, 'n1')).join('\n'),
    archived: async (items: number, v = 'first') => {
      await one.create('orders');
      await one.fill('orders', items, v);
      await one.ok('UpdateContinuousBackups', { TableName: 'orders', ...ON });
    },
    killLeader: async () => {
      await world.until(() => world.machines.some(({ node }) => node?.leadsController));
      const { name = '' } = world.machines.find(({ node }) => node?.leadsController) ?? {};
      world.kill(name);
      await world.run(300);
      await world.start(name);
    },
  };
}

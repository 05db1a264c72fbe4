import { sizeText } from '../../base/bytes/index.ts';
import { type ApiClient, forEach, ignoring, isRefusal } from '../../tools/client/index.ts';
import { membersOf, objectsOf } from '../../tools/formats/index.ts';
import { keySchemaText, liveRecoveryDays, timeToLiveOf } from '../../tools/tables/index.ts';
import { printJson, printPage } from '../output/print.ts';
import { table } from '../output/table.ts';
import { type ClusterFlags, Session } from '../transfer/session.ts';

const TABLES_IN_FLIGHT = 16;
const HEAD = ['TABLE', 'STATUS', 'KEY', 'ITEMS', 'SIZE', 'INDEXES', 'STREAM', 'TTL', 'RECOVERY'];

/** A setting that is off is null. One that the key may not read is left out. */
type TableRow = Partial<Awaited<ReturnType<typeof readTableRow>>>;

/** `flotilla tables`. It needs only the DynamoDB API, and so works with an application's key. */
export async function listTables(flags: ClusterFlags): Promise<void> {
  await Session.onCluster(flags, async (api) => {
    const found = await forEach(await api.tableNames(), TABLES_IN_FLIGHT, (name) =>
      readTableRow(api, name)
        .catch(ignoring('AccessDenied'))
        .then((one) => one ?? { name }, ignoring('ResourceNotFound', 'TableNotFound')),
    );
    const tables = found.filter((one) => one !== undefined);
    if (flags.json) printJson({ tables }, 2);
    else printPage(tables.length > 0 ? table(HEAD, tables.map(cellsOf)) : 'there are no tables');
  });
}

async function readTableRow(api: ApiClient, name: string) {
  const described = membersOf((await api.call('DescribeTable', { TableName: name }))['Table']);
  const setting = <T>(read: Promise<T | undefined>) =>
    read.then(
      (value) => value || null,
      (error: unknown) =>
        isRefusal(error, 'AccessDenied') || described['TableStatus'] !== 'ACTIVE'
          ? undefined
          : Promise.reject(error),
    );
  return {
    name,
    status: String(described['TableStatus']),
    key: keySchemaText(described),
    items: Number(described['ItemCount']),
    bytes: Number(described['TableSizeBytes']),
    indexes: ['GlobalSecondaryIndexes', 'LocalSecondaryIndexes', 'VectorIndexes']
      .flatMap((kind) => objectsOf(described[kind]))
      .map(({ IndexName, IndexStatus = 'ACTIVE' }) => ({
        name: `${IndexName}`,
        status: `${IndexStatus}`,
      })),
    stream: (membersOf(described['StreamSpecification'])['StreamViewType'] as string) ?? null,
    timeToLive: await setting(timeToLiveOf(api, name)),
    recoveryDays: await setting(liveRecoveryDays(api, name)),
  };
}

function cellsOf(one: TableRow): string[] {
  const { name, status, key, items, bytes, stream, timeToLive, recoveryDays } = one;
  const indexes = one.indexes?.map((index) =>
    index.status === 'ACTIVE' ? index.name : `${index.name} (${index.status.toLowerCase()})`,
  );
  const size = bytes === undefined ? undefined : sizeText(bytes);
  const recovery = recoveryDays && `${recoveryDays} d`;
  return [name, status, key, items, size, indexes?.join(', '), stream, timeToLive, recovery].map(
    (cell) => (cell === undefined ? '?' : `${cell ?? ''}` || '-'),
  );
}

/** Work on whole tables of orders. Each round has new nodes, since the rows build on each other. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { costSinceStart } from '../growth/cost.ts';
import type { Sample } from '../harness/comparison.ts';
import { namesOf, someOf } from '../harness/options.ts';
import { quiet } from '../harness/proc.ts';
import { giveUp } from '../harness/processes.ts';
import { inRounds } from '../harness/rounds.ts';
import { BUILDS, type Build, PUBLISH, Run, SERVERS } from '../harness/run.ts';
import { DEFINITION, stringAttributes } from '../items/flotilla-store.ts';
import { Draws, itemOf } from '../shapes.ts';
import { Cluster, poll } from '../systems/cluster.ts';

const TableName = 'orders';
const WARM_UP = 'warm-up';
const [RESTORED, IndexName, REPLACED] = ['restored', 'by-email', 'n3'];

/** The nodes of one round, and what its earlier rows have made. */
interface Round {
  readonly cluster: Cluster;
  BackupArn?: string;
}

interface Row {
  readonly title: string;
  work(round: Round): Promise<void>;
  /** The table or index that must have all items afterwards. */
  readonly result?: { readonly TableName: string; readonly IndexName?: string };
}

/** The rows run in this order, so that the replaced node gets only the imported table. */
const ROWS = {
  import: { title: 'ImportTable', work: importTable, result: { TableName } },
  backup: { title: 'backup', work: backUp },
  replace: { title: 'a node replaced', work: replaceNode, result: { TableName } },
  index: { title: 'a new index of keys only', work: addIndex, result: { TableName, IndexName } },
  restore: { title: 'restore', work: restore, result: { TableName: RESTORED } },
} satisfies Record<string, Row>;

const run = new Run({
  name: 'bulk',
  options: {
    rows: someOf(namesOf(ROWS)),
    items: 300_000,
    objects: 36,
    rounds: 3,
    warm: false,
    ...BUILDS,
    ...PUBLISH,
    ...SERVERS,
  },
});
const { rows, items, objects, rounds, warm } = run.options;
if (process.platform !== 'linux') giveUp('this benchmark needs /proc');
const needed = namesOf(ROWS).filter(
  (name) =>
    rows.includes(name) || name === 'import' || (name === 'backup' && rows.includes('restore')),
);

const bucket = writeObjects();
const builds = await run.builds();
const samples = await inRounds(builds, rounds, measureRound);
for (const name of needed.filter((one) => rows.includes(one)))
  run.record(
    ROWS[name].title,
    builds,
    samples.map((all) => all.map((round) => round.get(name) ?? {})),
  );
await run.finish();

/** The orders are in random order, as those of an export from DynamoDB are to Flotilla. */
function writeObjects(): string {
  const folder = join(run.directory, 'bucket');
  mkdirSync(folder);
  const numbers = new Draws(-1).shuffled(Array.from({ length: items }, (_, i) => i));
  for (let i = 0; i < objects; i++) {
    const lines = numbers
      .slice(Math.floor((i * items) / objects), Math.floor(((i + 1) * items) / objects))
      .map((number) => `${JSON.stringify({ Item: itemOf('order', number) })}\n`);
    writeFileSync(join(folder, `${i}.json.gz`), gzipSync(lines.join('')));
  }
  return folder;
}

async function measureRound(build: Build): Promise<Map<string, Sample>> {
  const directory = mkdtempSync(join(run.directory, 'round-'));
  const store = join(directory, 'store');
  mkdirSync(store);
  const flags = ['--backup-store', store, '--buckets', `bench=${bucket}`];
  const cluster = await new Cluster(build, directory, 3, flags).start();
  const round: Round = { cluster };
  if (warm) {
    await importTable(round, WARM_UP);
    await ask(round, 'DeleteTable', { TableName: WARM_UP });
    await cluster.rest();
  }
  const measured = new Map<string, Sample>();
  for (const name of needed) {
    const row: Row = ROWS[name];
    const sample = await measure(row, round);
    console.log(`${build.name}: ${row.title} took ${sample['seconds']?.toFixed(1)} s`);
    measured.set(name, sample);
    if (row.result) expectAll(`${build.name}: ${row.title}`, await count(round, row.result));
  }
  await (run.profiler ? cluster.stop() : cluster.kill(...cluster.nodes));
  rmSync(directory, { recursive: true });
  return measured;
}

async function measure({ title, work }: Row, round: Round): Promise<Sample> {
  const { cluster } = round;
  await quiet(cluster.pids);
  const [before, began] = [costSinceStart(cluster), performance.now()];
  let seconds = 0;
  const untilRest = async () => {
    await work(round);
    seconds = (performance.now() - began) / 1000;
    await quiet(cluster.pids);
    return items;
  };
  await (run.profiler?.measure(title, cluster.pids, untilRest) ?? untilRest());
  const { cpuMs, bytes } = costSinceStart(cluster);
  return {
    seconds,
    'µs an item': (1000 * (cpuMs - before.cpuMs)) / items,
    'bytes written for an item': (bytes - before.bytes) / items,
  };
}

/** Asks the first node, which is never replaced. */
function ask<Body>({ cluster }: Round, operation: string, content: object): Promise<Body> {
  return cluster.client.ask<Body>(operation, content, 0);
}

function expectAll(what: string, found: unknown): void {
  if (found !== items) giveUp(`${what} has ${found} of ${items} items`);
}

async function count(round: Round, source: object): Promise<number> {
  let [found, ExclusiveStartKey] = [0, undefined as object | undefined];
  do {
    const page = await ask<{ Count: number; LastEvaluatedKey?: object }>(round, 'Scan', {
      ...source,
      Select: 'COUNT',
      ExclusiveStartKey,
    });
    found += page.Count;
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey);
  return found;
}

function untilActive(round: Round, name: string): Promise<void> {
  return poll(`${name} is active`, async () => {
    const table = await ask(round, 'DescribeTable', { TableName: name });
    return !/Status":"(CREAT|UPDAT)ING"/.test(JSON.stringify(table));
  });
}

async function importTable(round: Round, name = TableName): Promise<void> {
  type Described = { ImportTableDescription: Record<string, unknown> };
  const describe = async (operation: string, content: object) =>
    (await ask<Described>(round, operation, content)).ImportTableDescription;
  let state = await describe('ImportTable', {
    S3BucketSource: { S3Bucket: 'bench' },
    InputFormat: 'DYNAMODB_JSON',
    InputCompressionType: 'GZIP',
    TableCreationParameters: { TableName: name, ...DEFINITION },
  });
  await poll('the import ends', async () => {
    state = await describe('DescribeImport', { ImportArn: state['ImportArn'] });
    return state['ImportStatus'] !== 'IN_PROGRESS';
  });
  if (state['ImportStatus'] !== 'COMPLETED') giveUp(`the import failed: ${JSON.stringify(state)}`);
  expectAll('the description of the import', state['ImportedItemCount']);
}

async function backUp(round: Round): Promise<void> {
  type Created = { BackupDetails: { BackupArn: string } };
  const { BackupArn } = (
    await ask<Created>(round, 'CreateBackup', { TableName, BackupName: 'bulk' })
  ).BackupDetails;
  type Described = {
    BackupDescription: {
      BackupDetails: { BackupStatus: string };
      SourceTableDetails: { ItemCount: number };
    };
  };
  await poll('the backup is available', async () => {
    const { BackupDetails, SourceTableDetails } = (
      await ask<Described>(round, 'DescribeBackup', { BackupArn })
    ).BackupDescription;
    if (BackupDetails.BackupStatus === 'CREATING') return false;
    expectAll('the backup', SourceTableDetails.ItemCount);
    return true;
  });
  round.BackupArn = BackupArn;
}

/** The drained node keeps running without replicas, so that its costs can be read. */
async function replaceNode({ cluster }: Round): Promise<void> {
  await cluster.ready(cluster.join());
  await cluster.command({ kind: 'drain-node', node: REPLACED });
  await poll(`${REPLACED} is drained`, async () => {
    const { nodes, totals } = await cluster.status('limit=0');
    const { drain } = nodes.find(({ name }) => name === REPLACED) ?? {};
    return drain?.groups === 0 && totals.changing === 0;
  });
}

async function restore(round: Round): Promise<void> {
  await ask(round, 'RestoreTableFromBackup', {
    BackupArn: round.BackupArn,
    TargetTableName: RESTORED,
  });
  await untilActive(round, RESTORED);
}

async function addIndex(round: Round): Promise<void> {
  const KeySchema = [{ AttributeName: 'email', KeyType: 'HASH' }];
  await ask(round, 'UpdateTable', {
    TableName,
    AttributeDefinitions: stringAttributes('email'),
    GlobalSecondaryIndexUpdates: [
      { Create: { IndexName, KeySchema, Projection: { ProjectionType: 'KEYS_ONLY' } } },
    ],
  });
  await untilActive(round, TableName);
}

import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { quiet } from '../harness/proc.ts';
import { giveUp, run } from '../harness/processes.ts';
import type { Build } from '../harness/run.ts';
import { Cluster, type ClusterNode, untilBalanced } from '../systems/cluster.ts';
import { giveEqualShares } from '../systems/equal-shares.ts';
import { BUCKET, indexNameOf, Operator, patiently } from './operator.ts';
import type { Round, Row } from './round.ts';
import { EXPORTS, LOADED, REIMPORTED, transfersOf } from './transfers.ts';

const [TABLE, RESTORED, WARM_UP, INDEXED, REPLACED] = [
  'orders',
  'restored',
  'warm-up',
  'email',
  'n3',
];

const NEIGHBOUR = 'neighbour';
const NEIGHBOUR_ITEM = { pk: { S: 'a' }, sk: { S: 'b' } };

/** The table and the index that must have all items after a row. */
const RESULTS: Readonly<Record<Row, readonly [table: string, index?: string]>> = {
  import: [TABLE],
  json: [TABLE],
  parquet: [TABLE],
  backup: [TABLE],
  replace: [TABLE],
  index: [TABLE, indexNameOf(INDEXED)],
  restore: [RESTORED],
  delete: [RESTORED],
  batches: [LOADED],
  archive: [RESTORED],
  instant: [RESTORED],
  export: [RESTORED],
  reimport: [REIMPORTED],
  update: [TABLE],
  erase: [TABLE],
};

export interface Bucket {
  readonly folder: string;
  readonly items: number;
}

export interface Setup {
  readonly nodes: number;
  readonly input: Bucket;
  readonly warmUp: Bucket | undefined;
  /** The percentage of a core that each node gets, or 0 for no limit. */
  readonly share: number;
  /** Otherwise the nodes are stopped after each row, which is the only way to make them flush. */
  readonly keepsRunning: boolean;
}

export async function startFlotillaRound(
  build: Build,
  directory: string,
  { nodes, input, warmUp, share, keepsRunning }: Setup,
): Promise<Round> {
  const [store, exported] = [join(directory, 'store'), join(directory, EXPORTS)];
  for (const folder of [store, exported]) mkdirSync(folder);
  const buckets = [`${BUCKET}=${input.folder}`, ...(warmUp ? [`${WARM_UP}=${warmUp.folder}`] : [])];
  const flags = [
    '--backup-store',
    store,
    '--buckets',
    [...buckets, `${EXPORTS}=${exported}`].join(),
  ];
  const cluster = await new Cluster(build, directory, nodes, flags).start();
  const operator = new Operator(cluster, input.items);
  // A table gets a shard only in the groups that exist by then.
  await untilBalanced(cluster);
  await operator.createTable(NEIGHBOUR);
  if (warmUp) await rehearse(new Operator(cluster, warmUp.items));
  if (share) {
    await untilBalanced(cluster);
    await quiet(cluster.pids);
    giveEqualShares(cluster.pids, share);
  }
  const sql = (statement: string) => {
    const endpoint = cluster.access.endpointOf(cluster.ports[0] ?? 0);
    const command = [join(build.tree, 'dist/cli/main.js'), 'sql', statement, '--yes'];
    return run(process.execPath, [...command, '--endpoint', endpoint], {}, directory);
  };
  const exportTo = async (table: string, name: string) => {
    const file = join(directory, name);
    const words = ['export', table, '--output', file, '--json'];
    const { items } = JSON.parse(
      await cluster.runCommand(cluster.nodes[0] as ClusterNode, ...words),
    );
    if (items !== input.items) giveUp(`${name} has ${items} of ${input.items} items`);
    rmSync(file);
  };
  return {
    get pids() {
      return cluster.pids;
    },
    work: {
      import: () => operator.importTable(TABLE),
      json: () => exportTo(TABLE, 'orders.json'),
      parquet: () => exportTo(TABLE, 'orders.parquet'),
      instant: () => exportTo(RESTORED, 'instant.parquet'),
      backup: () => operator.backUp(TABLE),
      async replace() {
        await cluster.ready(cluster.join());
        await operator.drain(REPLACED);
      },
      index: () => operator.addIndex(TABLE, INDEXED),
      restore: () => operator.restore(TABLE, RESTORED),
      delete: () => operator.deleteTable(TABLE),
      update: () => sql(`UPDATE ${TABLE} SET region = 'eu' WHERE region IS MISSING`),
      erase: () => sql(`DELETE FROM ${TABLE} WHERE email IS NOT MISSING`),
      ...transfersOf(cluster, operator, RESTORED, input.items),
    },
    neighbour: () => cluster.client.ask('PutItem', { TableName: NEIGHBOUR, Item: NEIGHBOUR_ITEM }),
    async flush() {
      if (!keepsRunning) await cluster.stop();
    },
    async count(row) {
      if (!keepsRunning) await cluster.start();
      if (share) await printSpread(cluster, RESULTS[row].join('/'));
      const [TableName, IndexName] = RESULTS[row];
      const isUpdated = row === 'update' && {
        FilterExpression: 'attribute_exists(#r)',
        ExpressionAttributeNames: { '#r': 'region' },
      };
      const scan = { TableName, IndexName, Select: 'COUNT', ...isUpdated };
      const found = await patiently(() => cluster.client.count(scan, 0));
      if (share) await untilBalanced(cluster);
      return found;
    },
    // A node writes its profile when it stops.
    end: () => cluster.stop(),
  };
}

async function rehearse(operator: Operator): Promise<void> {
  const copy = `${WARM_UP}-${RESTORED}`;
  await operator.importTable(WARM_UP, WARM_UP);
  await operator.backUp(WARM_UP);
  await operator.addIndex(WARM_UP, INDEXED);
  await operator.restore(WARM_UP, copy);
  for (const table of [WARM_UP, copy]) await operator.deleteTable(table);
}

async function printSpread(cluster: Cluster, table: string): Promise<void> {
  const { tables, groups } = await cluster.status('');
  const shards = tables.find(({ name }) => name === table)?.shards ?? [];
  const used = groups.filter(({ id }) => shards.some(({ group }) => group === id));
  const leaders = new Set(used.map(({ leader }) => leader));
  console.log(
    `${table} has ${shards.length} shards in ${used.length} groups, which ${leaders.size} of ${cluster.nodes.length} nodes lead`,
  );
}

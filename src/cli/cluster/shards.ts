import type { ClusterStatus } from '../../cluster/node/index.ts';
import type { GroupId, ShardId } from '../../state/controller/index.ts';
import { forEach } from '../../tools/client/index.ts';
import type { AdminClient } from '../client/admin-client.ts';
import { type ConnectionFlags, command } from '../client/connection-flags.ts';
import { fail } from '../output/fail.ts';
import { printJson, printPage } from '../output/print.ts';
import { SHARD_HEAD, shardCells } from '../output/shard-cells.ts';
import { table } from '../output/table.ts';

const COMMANDS_IN_FLIGHT = 32;

/** A line of `flotilla shards list`, or an element of its output with `--json`. */
type ListedShard = ClusterStatus['tables'][number]['shards'][number] & { readonly table: string };

/** `flotilla shards list` */
export async function listShards(
  options: ConnectionFlags & { readonly table?: string },
): Promise<void> {
  const shards = await fetchShards(options.admin, options.table);
  if (options.json) printJson(shards);
  else printPage(render(shards));
}

/** The shards of one table, or of all. */
async function fetchShards(admin: AdminClient, wanted: string | undefined): Promise<ListedShard[]> {
  const { tables } = await admin.status({ table: wanted });
  const chosen = tables.filter(({ name }) => name === (wanted ?? name));
  if (wanted !== undefined && chosen.length === 0) fail(`there is no table ${wanted}`);
  return chosen.flatMap(({ name, shards }) => shards.map((shard) => ({ table: name, ...shard })));
}

/** `flotilla shards move` */
export async function moveShard(
  shard: ShardId,
  { admin, to }: ConnectionFlags & { readonly to: GroupId },
): Promise<void> {
  const done = `shard ${shard} is assigned to group ${to}`;
  await command(admin, { kind: 'move-shard', shard, to }, done);
}

/** `flotilla shards split` */
export async function splitShard(
  shard: ShardId,
  { admin, at }: ConnectionFlags & { readonly at?: string },
): Promise<void> {
  const done = `shard ${shard} will be split ${at === undefined ? 'in the middle' : `at ${at}`}`;
  await command(admin, { kind: 'split-shard', shard, ...(at !== undefined && { at }) }, done);
}

/** `flotilla shards merge` */
export async function mergeShards(shard: ShardId, next: ShardId, { admin }: ConnectionFlags) {
  const done = `shards ${shard} and ${next} will be merged`;
  await command(admin, { kind: 'merge-shards', shard, next }, done);
}

/** `flotilla shards reopen` */
export async function reopenShards(
  named: ShardId | undefined,
  { admin, table: name }: ConnectionFlags & { readonly table?: string },
): Promise<void> {
  if ((named === undefined) === (name === undefined)) fail('name either a shard or a --table');
  const holes =
    named === undefined
      ? (await fetchShards(admin, name)).filter(({ state }) => state === 'lost')
      : [{ id: named }];
  if (holes.length === 0) fail(`table ${name} has no hole`);
  await forEach(holes, COMMANDS_IN_FLIGHT, async ({ id: shard }) => {
    const done = `shard ${shard} will be served again, without the items that were lost`;
    await command(admin, { kind: 'reopen-shard', shard }, done);
  });
}

function render(shards: readonly ListedShard[]): string {
  return table(
    ['shard', 'table', ...SHARD_HEAD],
    shards.map((shard) => [`${shard.id}`, shard.table, ...shardCells(shard)]),
  );
}

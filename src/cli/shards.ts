import type { ClusterStatus } from '../cluster/node/index.ts';
import type { GroupId, ShardId } from '../state/controller/index.ts';
import { forEach } from '../tools/client/index.ts';
import { type Asked, command, fetchStatus } from './endpoint.ts';
import { fail } from './fail.ts';
import { printJson, printPage } from './print.ts';
import { SHARD_HEAD, shardCells } from './shard-cells.ts';
import { table } from './table.ts';

const COMMANDS_IN_FLIGHT = 32;

/** A line of `flotilla shards list`, or an element of its output with `--json`. */
type ListedShard = ClusterStatus['tables'][number]['shards'][number] & { readonly table: string };

/** `flotilla shards list` */
export async function listShards(
  options: Asked & { readonly table?: string; readonly json?: boolean },
): Promise<void> {
  const shards = await fetchShards(options.endpoint, options.table);
  if (options.json) printJson(shards);
  else printPage(render(shards));
}

/** The shards of one table, or of all. */
async function fetchShards(endpoint: string, wanted: string | undefined): Promise<ListedShard[]> {
  const { tables } = await fetchStatus(endpoint, { table: wanted });
  const chosen = tables.filter(({ name }) => name === (wanted ?? name));
  if (wanted !== undefined && chosen.length === 0) fail(`there is no table ${wanted}`);
  return chosen.flatMap(({ name, shards }) => shards.map((shard) => ({ table: name, ...shard })));
}

/** `flotilla shards move` */
export async function moveShard(
  shard: ShardId,
  { endpoint, to }: Asked & { readonly to: GroupId },
): Promise<void> {
  const done = `shard ${shard} is to be on group ${to}`;
  await command(endpoint, { kind: 'move-shard', shard, to }, done);
}

/** `flotilla shards split` */
export async function splitShard(
  shard: ShardId,
  { endpoint, at }: Asked & { readonly at?: string },
): Promise<void> {
  const done = `shard ${shard} is to be split ${at === undefined ? 'in the middle' : `at ${at}`}`;
  await command(endpoint, { kind: 'split-shard', shard, ...(at !== undefined && { at }) }, done);
}

/** `flotilla shards merge` */
export async function mergeShards(shard: ShardId, next: ShardId, { endpoint }: Asked) {
  const done = `shards ${shard} and ${next} are to be one`;
  await command(endpoint, { kind: 'merge-shards', shard, next }, done);
}

/** `flotilla shards reopen` */
export async function reopenShards(
  named: ShardId | undefined,
  { endpoint, table: name }: Asked & { readonly table?: string },
): Promise<void> {
  if ((named === undefined) === (name === undefined)) fail('name either a shard or a --table');
  const holes =
    named === undefined
      ? (await fetchShards(endpoint, name)).filter(({ state }) => state === 'lost')
      : [{ id: named }];
  if (holes.length === 0) fail(`table ${name} has no hole`);
  await forEach(holes, COMMANDS_IN_FLIGHT, async ({ id: shard }) => {
    const done = `shard ${shard} is to be served again, without the items that were lost`;
    await command(endpoint, { kind: 'reopen-shard', shard }, done);
  });
}

function render(shards: readonly ListedShard[]): string {
  return table(
    ['shard', 'table', ...SHARD_HEAD],
    shards.map((shard) => [`${shard.id}`, shard.table, ...shardCells(shard)]),
  );
}

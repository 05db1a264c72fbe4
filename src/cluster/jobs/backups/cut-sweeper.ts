import type { ClusterMap, GroupId, Table, TableId } from '../../../state/controller/index.ts';
import { lookupOf, recordWith, shardChanges } from '../../../state/controller/index.ts';
import { encodeCommand, imagesFrom, savedImages } from '../../../state/store/index.ts';
import { JobBase } from '../job-base.ts';
import type { LedGroup } from '../local-node.ts';
import { ShardRounds } from '../shards/shard-rounds.ts';

/** The interval of the scan for orphaned saved images. A move can leave some behind. */
const POLL_MS = 30_000;

/** Makes the groups that this node leads forget the cuts of backups that have ended, and deletes their saved images. */
export class CutSweeper extends JobBase {
  readonly #rounds = new ShardRounds();
  readonly #pollAt = new Map<GroupId, number>();

  run(changed?: readonly Table[], before: readonly Table[] = []): void {
    const { map } = this.node;
    if (!map.backups) return;
    const now = this.context.clock.monotonic();
    const hasEndedCopy = ({ id: table }: Table) =>
      recordWith(before, table)?.copies?.some(({ id }) => !isLive(map, table, id)) ?? false;
    // A shard may bring a cut with it.
    const concerned = changed?.map((table) => ({
      table: table.id,
      added: hasEndedCopy(table)
        ? undefined
        : shardChanges(recordWith(before, table.id), table).added,
    }));
    for (const group of this.node.led()) {
      const shards =
        concerned?.flatMap(({ table, added }) =>
          added
            ? added.flatMap((one) => (one.group === group.id && group.shard(one.id)) || [])
            : [...group.shards(table)],
        ) ?? this.#rounds.next(group);
      const ended = shards.flatMap(({ table, cuts }) =>
        cuts.flatMap(({ id, space }) => (isLive(map, table, id) ? [] : { id, table, space })),
      );
      if (ended.length > 0)
        this.context.runner.begin(`${group.id} cuts`, () => this.#drop(group, ended));
      if (!changed && now >= (this.#pollAt.get(group.id) ?? 0))
        this.context.runner.begin(`${group.id} images`, () => this.#forgetImages(group));
    }
  }

  /** The shard may have a cut from a newer map than this node has. A map that is fetched after the cut was seen has it unless it has ended. */
  async #drop(
    group: LedGroup,
    cuts: readonly { readonly id: number; readonly table: TableId; readonly space: number }[],
  ): Promise<void> {
    const map = await this.context.client.refreshMap();
    const ended = map ? cuts.filter(({ id, table }) => !isLive(map, table, id)) : [];
    for (const cut of new Set(ended.map(({ id }) => id))) {
      const tables = new Map(
        ended.flatMap(({ id, table, space }) =>
          id === cut ? [[table, { table, space, shards: [] }]] : [],
        ),
      );
      await group.propose(
        encodeCommand({ kind: 'cut-shards', step: 'drop', cut, tables: [...tables.values()] }),
      );
      this.#pollAt.delete(group.id);
    }
  }

  async #forgetImages(group: LedGroup): Promise<void> {
    const { client, clock, runner } = this.context;
    this.#pollAt.set(group.id, clock.monotonic() + POLL_MS);
    let ended: number | undefined;
    for (let first = imagesFrom(0); ; ) {
      const found = await group.inSlices(
        savedImages(first, Math.min(128 * 1024, group.commandBytesMax / 4)),
      );
      if (!found) return;
      const { space, keys, next } = found;
      first = next;
      if (keys.length === 0) continue;
      if (space !== ended) {
        const map = hasSpace(this.node.map, space) ? undefined : await client.refreshMap();
        if (!map || hasSpace(map, space)) {
          first = imagesFrom(space + 1);
          continue;
        }
        ended = space;
      }
      const command = encodeCommand({ kind: 'forget-images', keys });
      const bytes = command.length;
      if (!(await group.propose(command))) return;
      await runner.spend('bulk', 4 * bytes);
    }
  }
}

function isLive({ tables }: ClusterMap, table: TableId, cut: number): boolean {
  return recordWith(tables, table)?.copies?.some(({ id }) => id === cut) ?? false;
}

function hasSpace({ tables }: ClusterMap, space: number): boolean {
  return lookupOf(tables)
    .changing()
    .some(({ copies }) => copies?.some((copy) => copy.kind === 'backup' && copy.space === space));
}

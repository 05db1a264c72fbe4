import { InvariantError } from '../../../base/invariant/index.ts';
import { supports } from '../../../base/levels/index.ts';
import {
  type GroupId,
  lookupOf,
  recordWith,
  type ShardId,
  type ShardRecord,
  successors,
  type Table,
  type TableId,
} from '../../../state/controller/index.ts';
import { overlaps } from '../../../state/item/index.ts';
import {
  type Counts,
  type DataCommand,
  encodeCommand,
  isUnserved,
  isVacant,
  type Shard,
  splitExcessOf,
} from '../../../state/store/index.ts';
import { JobBase } from '../job-base.ts';
import type { LedGroup } from '../local-node.ts';
import { pacedQuery } from '../paced-query.ts';
import { isServedElsewhere } from './shard-copies.ts';
import { ShardRounds } from './shard-rounds.ts';
import { isConfigured, isUncounted, ShardSteps } from './shard-steps.ts';

/**
 * Makes the groups hold the shards that the map gives them, and no others. It installs the shards
 * of new tables, splits and merges shards, deletes the items of shards that have moved away, and
 * drops deleted tables. It tells the controller when a change is done that the controller waits
 * for.
 */
export class ShardReconciler extends JobBase {
  readonly #steps = new ShardSteps(this.context);
  readonly #rounds = new ShardRounds();
  /** The deleted tables whose shards this node has retired. They leave the map without a further change that would name them. */
  readonly #retired = new Set<TableId>();

  run(changed?: readonly Table[]): void {
    const { number, tables } = this.node.map;
    if (number === 0) return;
    const led = new Map<GroupId, LedGroup>();
    for (const group of this.node.led()) led.set(group.id, group);
    if (led.size === 0) return;
    for (const table of changed ?? lookupOf(tables).changing()) {
      for (const record of table.shards) {
        const group = led.get(record.group);
        if (group) this.#keep(group, table, record);
      }
      for (const group of led.values()) {
        for (const shard of group.shards(table.id)) this.#review(group, shard, table);
      }
    }
    if (changed) return;
    for (const id of this.#retired) {
      if (recordWith(tables, id)) continue;
      this.#retired.delete(id);
      for (const group of led.values())
        for (const shard of group.shards(id)) this.#review(group, shard, undefined);
    }
    // The map does not show what is left over in a group, as after a purge whose leader was lost.
    for (const group of led.values()) {
      for (const shard of this.#rounds.next(group))
        this.#review(group, shard, recordWith(tables, shard.table));
    }
  }

  /** Purges a shard that the group is not to hold, neither now nor when all changes in progress are done. */
  #review(group: LedGroup, { id, epoch }: Readonly<Shard>, table: Table | undefined): void {
    const isIt = (record: ShardRecord) =>
      record.id === id && record.group === group.id && record.epoch === epoch;
    const record = table?.shards.find(isIt);
    if (table && record) this.#keep(group, table, record);
    else if (!table || !successors(table.shards).some(isIt))
      this.context.runner.begin(id, () => this.#purge(group, id, epoch, table));
  }

  #keep(group: LedGroup, table: Table, record: ShardRecord): void {
    const { id: shard, epoch, state, becomes } = record;
    const begin = (task: () => Promise<unknown>) => this.context.runner.begin(shard, task);
    if (table.status === 'DELETING') begin(() => this.#empty(group, table, record));
    else if (state === 'creating') begin(() => this.#install(group, table, record));
    else if (state !== 'serving') begin(() => this.#recover(group, table, record));
    else if (becomes) begin(() => this.#reshape(group, table, record));
    else if (!isConfigured(group, table, shard))
      begin(() => this.#steps.configure(group, table, { shard, epoch }, this.node.map.number));
    else if (isUncounted(group, shard))
      begin(() => this.#steps.scan(group, { shard, epoch }, 'count-indexes'));
  }

  async #install(group: LedGroup, table: Table, record: ShardRecord): Promise<void> {
    const { id: shard, epoch, hashStart, hashEnd } = record;
    if (!group.shard(shard)) {
      const config = this.node.map.number;
      const range = { table: table.id, hashStart, hashEnd };
      if (!group.query(isVacant({ id: shard, epoch, ...range }))) return;
      const command = { kind: 'install-shard', shard, epoch, config, ...range } as const;
      if (!(await group.propose(encodeCommand(command)))) return;
    }
    if (group.shard(shard)?.epoch !== epoch) return;
    // The settings must be those of the map whose number they bear.
    const { number, tables } = this.node.map;
    const newest = recordWith(tables, table.id) ?? table;
    if (!(await this.#steps.configure(group, newest, { shard, epoch }, number))) return;
    await this.context.controller.command({ kind: 'shard-serving', shard, epoch });
  }

  /** Makes a shard of the items that the group has in its range (C10). A hole is not served, but what is left of it is kept in this way. */
  async #recover(group: LedGroup, table: Table, record: ShardRecord): Promise<void> {
    const { id: shard, epoch } = record;
    const config = this.node.map.number;
    if (!group.shard(shard)) {
      const shards = table.shards
        .filter(({ state }) => state === 'recovering' || state === 'lost')
        .filter((one) => one.group === group.id)
        .map(({ id, epoch: own, hashStart, hashEnd }) => {
          return { shard: id, table: table.id, epoch: own, hashStart, hashEnd, config };
        });
      if (!(await group.propose(encodeCommand({ kind: 'reclaim-shards', shards })))) return;
    }
    if (record.state === 'lost') return;
    if (!(await this.#steps.configure(group, table, { shard, epoch }, config))) return;
    await this.#steps.scan(group, { shard, epoch }, 'recount-shard');
    if (group.shard(shard)?.state !== 'serving') return;
    await this.context.controller.command({ kind: 'shard-serving', shard, epoch });
  }

  /**
   * Splits, merges or rolls over. When two shards merge, both may propose it. The second command has no effect.
   */
  async #reshape(group: LedGroup, table: Table, record: ShardRecord): Promise<void> {
    const { id: shard, epoch } = record;
    const command = (keys: number) => this.#reshaping(table, record, keys);
    const { becomes } = record;
    const isDone =
      becomes?.kind === 'split' && supports(group.level, 'leader-counted-splits')
        ? await this.#divide(group, { shard, epoch, at: becomes.at, into: becomes.into })
        : await this.#steps.reshape(group, { shard, epoch }, command);
    if (!isDone) return;
    const made = successors(table.shards).filter(({ parents }) => parents.includes(shard));
    if (made.some(({ id }) => !group.shard(id))) return;
    await this.context.controller.command({
      kind: 'shard-reshaped',
      shard,
      epoch,
      time: this.node.clusterClock.now(),
    });
  }

  /** Resolves with true when the group no longer holds the shard under this epoch. */
  async #divide(
    group: LedGroup,
    split: Pick<DataCommand & { kind: 'divide-shard' }, 'shard' | 'epoch' | 'at' | 'into'>,
  ): Promise<boolean> {
    const propose = (excess?: Counts) =>
      group.propose(
        encodeCommand({ kind: 'divide-shard', ...split, config: this.node.map.number, excess }),
      );
    if (group.shard(split.shard)?.epoch !== split.epoch) return true;
    if (!(await propose())) return false;
    const excess = await pacedQuery(group, this.context.runner, splitExcessOf(split));
    return excess !== undefined && propose(excess);
  }

  #reshaping(
    table: Table,
    { id: shard, epoch, hashStart, becomes }: ShardRecord,
    keys: number,
  ): DataCommand {
    const { number: config } = this.node.map;
    if (becomes?.kind === 'split') {
      const { at, into } = becomes;
      return { kind: 'split-shard', shard, epoch, at, into, keys, config };
    }
    if (becomes?.kind === 'rollover')
      return { kind: 'roll-over-shard', shard, epoch, into: becomes.into[0], config };
    const other = table.shards.find(({ id }) => id === becomes?.other);
    if (!becomes || !other) throw new InvariantError(`shard ${shard} is to become nothing`);
    const [own, others] = [
      { shard, epoch },
      { shard: other.id, epoch: other.epoch },
    ];
    const from = hashStart < other.hashStart ? ([own, others] as const) : ([others, own] as const);
    return { kind: 'merge-shards', from, into: becomes.into, config };
  }

  async #empty(group: LedGroup, table: Table, record: ShardRecord): Promise<void> {
    const { id: shard, epoch, movingTo } = record;
    if (!(await this.#steps.retire(group, record, this.node.map.number))) return;
    this.#retired.add(table.id);
    // A split or merge that the map has abandoned may have been made. Its shards may still have transactions (T9).
    const isFree = supports(group.level, 'table-drops') ? isUnserved : isVacant;
    if (!group.query(isFree({ ...record, table: table.id }))) return;
    await this.context.controller.command({
      kind: 'shard-gone',
      shard,
      time: this.node.clusterClock.now(),
      ...(movingTo !== 0 && { epoch }),
    });
  }

  /** The only copy of a range is never purged, unless its table is deleted (C11). */
  async #purge(group: LedGroup, shard: ShardId, epoch: number, table?: Table): Promise<void> {
    // The group refuses the purge if it has followed a newer map than the one that the decision is based on.
    const config = this.node.map.number;
    const copy = group.shard(shard);
    if (!copy) return;
    const isDeleted = !table || table.status === 'DELETING';
    if (isDeleted && supports(group.level, 'table-drops'))
      return this.#drop(group, copy, table?.shards ?? [], config);
    const isNeeded = !isDeleted && copy.state !== 'purging';
    if (isNeeded && !(await isServedElsewhere(copy, table, this.context.client))) return;
    await this.#steps.purge(group, shard, epoch, config);
  }

  /**
   * Drops a deleted table once the map has no shard of it for this group (K7). Until then, a shard may still arrive with its transactions
   * (T9), and a copy in its way is purged item by item.
   */
  async #drop(
    group: LedGroup,
    copy: Readonly<Shard>,
    left: readonly ShardRecord[],
    config: number,
  ): Promise<void> {
    const { id, epoch, table } = copy;
    if (!(await this.#steps.retire(group, { id, epoch, movingTo: 0 }, config))) return;
    const awaited = left.filter((one) => one.group === group.id || one.movingTo === group.id);
    const held = [...group.shards(table)];
    if (awaited.some((one) => one.movingTo === group.id && overlaps(one, copy)))
      await this.#steps.purge(group, id, epoch, config);
    else if (awaited.length === 0 && held.every(({ state }) => state === 'purging'))
      await this.#steps.drop(group, table, config);
  }
}

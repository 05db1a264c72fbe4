import { Semaphore } from '../../../base/budgets/index.ts';
import { firstNotBelow } from '../../../base/collections/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import {
  findShard,
  type GroupId,
  lookupOf,
  recordWith,
  type ShardId,
  type ShardRecord,
  shardAt,
  shardChanges,
  successorsIn,
  type Table,
  type TableId,
} from '../../../state/controller/index.ts';
import { FIRST_HASH, overlaps } from '../../../state/item/index.ts';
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
import {
  hasSettings,
  haveSameSettings,
  isConfigured,
  isUncounted,
  ShardSteps,
  TASKS_PER_TABLE,
} from './shard-steps.ts';

/** The shards of one table that are reviewed in one turn. */
const SHARDS_PER_TURN = 4 * TASKS_PER_TABLE;
/** A task takes about as much processor time as other background work does for this many bytes. */
const TASK_BYTES = 16 * 1024;

type Led = ReadonlyMap<GroupId, LedGroup>;

/**
 * Makes the groups hold the shards that the map gives them, and no others. It installs the shards
 * of new tables, splits and merges shards, deletes the items of shards that have moved away, and
 * drops deleted tables. It tells the controller when a change is done that the controller waits
 * for.
 */
export class ShardReconciler extends JobBase {
  readonly #steps = new ShardSteps(this.context);
  readonly #rounds = new ShardRounds();
  readonly #shardsPerTurn = this.context.buggify('jobs: every table counts as wide')
    ? 1
    : SHARDS_PER_TURN;
  /** The deleted tables whose shards this node has retired. They leave the map without a further change that would name them. */
  readonly #retired = new Set<TableId>();

  /** For the wide tables that are being reviewed, the first hash of the next shard. */
  readonly #walks = new Map<TableId, string>();
  /** The turns of the tables that have tasks. */
  readonly #turns = new Map<TableId, { readonly slots: Semaphore; tasks: number }>();

  run(changed?: readonly Table[], before: readonly Table[] = []): void {
    const { number, tables } = this.node.map;
    if (number === 0) return;
    const led = this.#led();
    if (led.size === 0) return;
    for (const table of changed ?? lookupOf(tables).changing()) {
      const old = recordWith(before, table.id);
      if (old && old.status === table.status && haveSameSettings(old, table))
        this.#reviewChanges(led, old, table);
      else if (table.shards.length <= this.#shardsPerTurn) this.#reviewAll(led, table);
      else if (changed || table.status !== 'ACTIVE') this.#walk(table.id, changed !== undefined);
      // The rounds below reach its other shards.
      else this.#keepAll(led, table, lookupOf(tables).restless(table.id));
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

  #led(): Led {
    return new Map(Array.from(this.node.led(), (group) => [group.id, group]));
  }

  /** Reviews all shards of a wide table, in many turns. What changes behind it meanwhile is reviewed as a change. */
  #walk(id: TableId, restarts: boolean): void {
    if (restarts || !this.#walks.has(id)) this.#walks.set(id, FIRST_HASH);
    this.context.runner.begin(`walk ${id}`, async () => {
      for (let table = this.table(id); table; table = this.table(id)) {
        const [led, { shards }, from] = [this.#led(), table, this.#walks.get(id) ?? FIRST_HASH];
        const own: ShardRecord[] = [];
        let at = firstNotBelow(shards, ({ hashStart }) => hashStart < from);
        for (let one = shards[at]; one && own.length < this.#shardsPerTurn; one = shards[++at])
          if (led.has(one.group)) own.push(one);
        const next = shards[at];
        if (!next) {
          this.#reviewAll(led, table, own);
          break;
        }
        this.#keepAll(led, table, own);
        this.#walks.set(id, next.hashStart);
        await this.context.runner.pause(0);
      }
      this.#walks.delete(id);
    });
  }

  #keepAll(led: Led, table: Table, records: readonly ShardRecord[]): void {
    for (const record of records) {
      const group = led.get(record.group);
      if (group) this.#keep(group, table, record);
    }
  }

  #reviewAll(led: Led, table: Table, records = table.shards): void {
    this.#keepAll(led, table, records);
    for (const group of led.values()) {
      for (const shard of group.shards(table.id))
        if (!recordFor(group, shard, table)) this.#review(group, shard, table);
    }
  }

  #reviewChanges(led: Led, old: Table, table: Table): void {
    const { added, removed } = shardChanges(old, table);
    this.#keepAll(led, table, added);
    const concerned = new Set(
      removed.flatMap(({ group, movingTo }) =>
        [group, movingTo].flatMap((id) => led.get(id) ?? []),
      ),
    );
    for (const group of concerned) {
      // A deleted table is dropped with the last shard that the map has for the group.
      const isLast = table.status === 'DELETING' && awaitedBy(group.id, table).length === 0;
      const held = isLast
        ? group.shards(table.id)
        : removed.flatMap(({ id }) => group.shard(id) ?? []);
      for (const shard of held) this.#review(group, shard, table);
    }
  }

  /** Purges a shard that the group is not to hold, neither now nor when all changes in progress are done. */
  #review(group: LedGroup, shard: Readonly<Shard>, table: Table | undefined): void {
    const { id, epoch } = shard;
    const record = table && recordFor(group, shard, table);
    if (table && record) this.#keep(group, table, record);
    else if (!table || !successorsIn(table, shard).some((one) => isRecordOf(one, group, shard)))
      this.context.runner.begin(id, () => this.#purge(group, id, epoch, table));
  }

  #keep(group: LedGroup, table: Table, record: ShardRecord): void {
    const { id: shard, epoch, state, becomes } = record;
    const begin = (task: () => Promise<unknown>) => this.context.runner.begin(shard, task);
    if (this.#shortTask(group, table, record)) begin(() => this.#inTurn(group, table.id, shard));
    else if (state !== 'serving') begin(() => this.#recover(group, table, record));
    else if (becomes) begin(() => this.#reshape(group, table, record));
    else if (isUncounted(group, shard))
      begin(() => this.#steps.scan(group, { shard, epoch }, 'count-indexes'));
  }

  /** The next step for a shard, if it is one that all shards of a table may need at the same moment. */
  #shortTask(group: LedGroup, table: Table, record: ShardRecord) {
    const { id: shard, epoch, state, becomes } = record;
    if (table.status === 'DELETING') return () => this.#empty(group, table, record);
    if (state === 'creating') return () => this.#install(group, table, record);
    if (state !== 'serving') return undefined;
    if (becomes)
      return becomes.kind === 'rollover' ? () => this.#reshape(group, table, record) : undefined;
    if (isConfigured(group, table, shard)) return undefined;
    return () => this.#steps.configure(group, table, { shard, epoch }, this.node.map.number);
  }

  /** The task is chosen when its turn has come, since its commands bear the number of the map that the node has then. */
  async #inTurn(group: LedGroup, id: TableId, shard: ShardId): Promise<void> {
    const turns = this.#turns.getOrInsertComputed(id, () => ({
      slots: new Semaphore(TASKS_PER_TABLE),
      tasks: 0,
    }));
    turns.tasks++;
    try {
      await turns.slots.run(async () => {
        // The tasks of a wide table would keep all replicas and the controller busy for many seconds (Q2).
        if (turns.tasks > SHARDS_PER_TURN) await this.context.runner.spend('bulk', TASK_BYTES);
        const { table, record } = findShard(this.node.map, shard) ?? {};
        if (table && record?.group === group.id && !this.node.isStopped)
          await this.#shortTask(group, table, record)?.();
      });
    } finally {
      if (--turns.tasks === 0) this.#turns.delete(id);
    }
  }

  async #install(group: LedGroup, table: Table, record: ShardRecord): Promise<void> {
    const { id: shard, epoch, hashStart, hashEnd } = record;
    if (!group.shard(shard)) {
      const config = this.node.map.number;
      const range = { table: table.id, hashStart, hashEnd };
      if (!group.query(isVacant({ id: shard, epoch, ...range }))) return;
      const command = { kind: 'install-shard', shard, epoch, config, ...range } as const;
      const installing = group.propose(encodeCommand(command));
      // The settings follow in the same turn, so that a table and its indexes begin to serve with one map.
      const configuring =
        hasSettings(table) && this.#steps.configure(group, table, { shard, epoch }, config);
      const [isInstalled] = await Promise.all([installing, configuring]);
      if (!isInstalled) return;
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
    const command = () => this.#reshaping(table, record);
    const { becomes } = record;
    const isDone =
      becomes?.kind === 'split'
        ? await this.#divide(group, { shard, epoch, at: becomes.at, into: becomes.into })
        : await this.#steps.repeat(group, { shard, epoch }, command);
    if (!isDone) return;
    const made = successorsIn(table, record).filter(({ parents }) => parents.includes(shard));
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

  #reshaping(table: Table, { id: shard, epoch, hashStart, becomes }: ShardRecord): DataCommand {
    const { number: config } = this.node.map;
    if (becomes?.kind === 'rollover')
      return { kind: 'roll-over-shard', shard, epoch, into: becomes.into[0], config };
    const other = table.shards.find(({ id }) => becomes?.kind === 'merge' && id === becomes.other);
    if (becomes?.kind !== 'merge' || !other)
      throw new InvariantError(`shard ${shard} is to become nothing`);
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
    if (!group.query(isUnserved({ ...record, table: table.id }))) return;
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
    if (isDeleted) return this.#drop(group, copy, table ? awaitedBy(group.id, table) : [], config);
    const isNeeded = copy.state !== 'purging';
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
    awaited: readonly ShardRecord[],
    config: number,
  ): Promise<void> {
    const { id, epoch, table } = copy;
    if (!(await this.#steps.retire(group, { id, epoch, movingTo: 0 }, config))) return;
    if (awaited.some((one) => one.movingTo === group.id && overlaps(one, copy)))
      await this.#steps.purge(group, id, epoch, config);
    else if (awaited.length === 0)
      this.context.runner.begin(`drop ${group.id} ${table}`, async () => {
        const held = [...group.shards(table)];
        if (held.every(({ state }) => state === 'purging') && !sharesExpiry(group, held))
          await this.#steps.drop(group, table, config);
      });
  }
}

function isRecordOf(record: ShardRecord, group: LedGroup, { id, epoch }: Readonly<Shard>): boolean {
  return record.id === id && record.group === group.id && record.epoch === epoch;
}

/** The record by which the group holds the shard, if the table has one. */
function recordFor(group: LedGroup, shard: Readonly<Shard>, table: Table): ShardRecord | undefined {
  const record = shardAt(table, shard.hashStart);
  return record && isRecordOf(record, group, shard) ? record : undefined;
}

const AWAITED = new WeakMap<Table, Map<GroupId, readonly ShardRecord[]>>();

/** The shards of a table that the group has or is getting. */
function awaitedBy(group: GroupId, table: Table): readonly ShardRecord[] {
  const known = AWAITED.get(table) ?? new Map<GroupId, readonly ShardRecord[]>();
  const shards =
    known.get(group) ?? table.shards.filter((one) => one.group === group || one.movingTo === group);
  AWAITED.set(table, known.set(group, shards));
  return shards;
}

/**
 * Whether a shard in use has the id of time to live that one of these has, as tables do whose restores ended together below level 10. A drop
 * would hide the entries of both, and the next write of one would stop the replicas (E14). It waits until that shard has its own id.
 */
function sharesExpiry(group: LedGroup, held: readonly Readonly<Shard>[]): boolean {
  const ids = new Set(held.flatMap(({ settings }) => settings.expiry?.id ?? []));
  if (ids.size === 0) return false;
  return [...group.shards()].some(
    ({ state, settings: { expiry } }) => state !== 'purging' && expiry && ids.has(expiry.id),
  );
}

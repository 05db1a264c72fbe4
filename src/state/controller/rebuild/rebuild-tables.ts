import { isLongBound, rangeText } from '../../item/index.ts';
import type { ControllerState } from '../change.ts';
import { recordWith } from '../records.ts';
import { withIndexes } from '../tables/indexes.ts';
import type { ClusterMap, GlobalIndexSpec, GroupId, Table, TableId } from '../types.ts';
import { type Copy, type Holdings, highest } from './holdings.ts';
import { type Groups, rebuildShards, unfitAmong } from './rebuild-shards.ts';
import { globalIndexFrom, tableFrom } from './unknown-table.ts';

export interface TablesSurvey {
  readonly holdings: readonly Holdings[];
  readonly groups: Groups;
  /** A table up to this id that the map does not have was deleted. */
  readonly lastKnownTable: TableId;
  /** Whether a node or a group has seen a newer map than any that is left. */
  readonly isOutdated: boolean;
  /** The wall time, in milliseconds since the Unix epoch. */
  readonly now: number;
}

export interface RebuiltTables extends Pick<ControllerState, 'nextTable' | 'nextShard'> {
  readonly tables: readonly Table[];
  /** Whether the groups hold other shards or indexes than the map says. */
  readonly differ: boolean;
  /** One-line notices for the operator. */
  readonly findings: readonly string[];
}

/** Makes the tables of a map fit what the groups hold (C10). New ids begin with those of `state`. */
export function rebuildTables(state: ControllerState, survey: TablesSurvey): RebuiltTables {
  return new Rebuilder(state, survey).run();
}

class Rebuilder {
  readonly #map: ClusterMap;
  /** The map without the groups that leave with their nodes. New shards there would have to be moved and merged, one at a time. */
  readonly #lastingMap: ClusterMap;
  readonly #survey: TablesSurvey;
  readonly #copies = new Map<TableId, Copy[]>();
  /** Their deletion was decided by a map that may be lost. */
  readonly #dropped: ReadonlySet<TableId>;
  readonly #holdings: ReadonlyMap<GroupId, Holdings>;
  readonly #tables: Table[] = [];
  readonly #findings: string[] = [];
  #nextTable: TableId;
  #nextShard: number;
  #differ = false;

  constructor({ map, nextTable, nextShard }: ControllerState, survey: TablesSurvey) {
    this.#map = map;
    const lasting = new Set(survey.groups.lasting);
    const groups = map.groups.filter(({ id }) => lasting.has(id));
    this.#lastingMap = groups.length > 0 ? { ...map, groups } : map;
    this.#survey = survey;
    this.#dropped = new Set(survey.holdings.flatMap(({ dropped = [] }) => dropped));
    this.#holdings = new Map(survey.holdings.map((one) => [one.group, one]));
    this.#nextTable = nextTable;
    this.#nextShard = nextShard;
    for (const { group, shards } of survey.holdings) {
      for (const shard of shards) {
        this.#copies.getOrInsert(shard.table, []).push({ ...shard, group });
      }
    }
  }

  run(): RebuiltTables {
    for (const table of this.#map.tables) {
      if (table.status === 'DELETING') this.#tables.push(...this.#deleting(table));
      else if (table.indexOf !== undefined) continue;
      else if (this.#dropped.has(table.id)) this.#leaveOut(table);
      else this.#rebuild(table);
    }
    for (const table of this.#unknownTables()) this.#rebuild(table);
    return {
      tables: this.#tables.sort((a, b) => a.id - b.id),
      differ: this.#differ,
      findings: this.#findings,
      nextTable: this.#nextTable,
      nextShard: this.#nextShard,
    };
  }

  #copiesOf(table: TableId): readonly Copy[] {
    return this.#copies.get(table) ?? [];
  }

  #isAffected(group: GroupId): boolean {
    const { left, rescued } = this.#survey.groups;
    return group !== 0 && (rescued.has(group) || !left.has(group));
  }

  #hasAffected({ shards }: Table): boolean {
    return shards.some(({ group, movingTo }) =>
      [group, movingTo].some((id) => this.#isAffected(id)),
    );
  }

  /** The deletion continues without the groups that are gone, and without the moves that might never end. */
  #deleting(table: Table): Table[] {
    const shards = table.shards
      .filter(({ group }) => this.#survey.groups.left.has(group))
      .map((shard) => {
        const { group, movingTo } = shard;
        const isStuck = this.#isAffected(group) || this.#isAffected(movingTo);
        return isStuck || this.#hasDropped(movingTo, table.id)
          ? { ...shard, movingTo: 0, home: group }
          : shard;
      });
    return shards.length > 0 ? [{ ...table, shards }] : [];
  }

  #hasDropped(group: GroupId, table: TableId): boolean {
    return this.#holdings.get(group)?.dropped?.includes(table) ?? false;
  }

  /** The groups drop what is left of a table that the map does not have, and so of its indexes. */
  #leaveOut({ spec }: Table): void {
    this.#differ = true;
    this.#findings.push(`table ${spec.name} stays deleted: a lost map had begun its deletion`);
  }

  /** The tables with items that were created after the map. A group that has followed no newer map holds only deleted ones. */
  #unknownTables(): Table[] {
    const { holdings, lastKnownTable, now } = this.#survey;
    const { number, tables } = this.#map;
    const ahead = new Set(holdings.flatMap(({ group, config }) => (config > number ? group : [])));
    const all = [...this.#copies.values()].flat();
    const indexes = new Set(all.flatMap((copy) => copy.settings.globalIndexes.map(({ id }) => id)));
    const isLive = ({ group, state }: Copy) => ahead.has(group) && state !== 'purging';
    const isWanted = (copy: Copy) =>
      isLive(copy) && (copy.items > 0 || copy.state === 'reclaiming');
    return [...this.#copies].flatMap(([id, copies]) => {
      if (id <= lastKnownTable || indexes.has(id) || !copies.some(isLive)) return [];
      if (this.#dropped.has(id)) return [];
      // Only an index has long bounds. As a table, its items could not be found by their hashes.
      if (copies.some(({ hashStart, hashEnd }) => isLongBound(hashStart) || isLongBound(hashEnd))) {
        this.#findings.push(`global index ${id}, whose table is lost, is dropped`);
        return [];
      }
      if (!copies.some(isWanted)) {
        this.#findings.push(
          `table ${id}, whose name is lost, is dropped: the shards that are left of it are empty`,
        );
        return [];
      }
      let name = `recovered-${id}`;
      while (tables.some(({ spec }) => spec.name === name)) name += '_';
      this.#findings.push(`a table whose name, tags and policy are lost is kept as ${name}`);
      return tableFrom(id, name, copies, now);
    });
  }

  #rebuild(table: Table): void {
    const { name } = table.spec;
    const copies = this.#copiesOf(table.id);
    // The items of a table that is being restored are still in the store, so that it has nothing to lose (P7).
    const restore = this.#survey.isOutdated ? undefined : table.restore;
    const mayHaveItems =
      !restore && (table.status === 'ACTIVE' || copies.some(({ items }) => items > 0));
    const { shards, isChanged, outdated } = rebuildShards(
      table.shards,
      copies,
      this.#survey.groups,
      {
        newId: () => this.#nextShard++,
        mayHaveItems,
      },
    );
    this.#differ ||= isChanged;
    const isAffected = isChanged || this.#hasAffected(table);
    if (restore && isAffected) {
      const { globalIndexes: added = [], ...spec } = table.spec;
      const globalIndexes = [...restore.globalIndexes, ...added];
      this.#findings.push(`table ${name} is loaded again from the backup store`);
      this.#tables.push({
        ...table,
        spec,
        shards,
        restore: { ...restore, loaded: [], globalIndexes },
      });
      return;
    }
    for (const range of outdated) {
      this.#findings.push(
        `table ${name} goes back to an older copy of the hashes ${rangeText(range)}`,
      );
    }
    for (const hole of shards.filter(({ state }) => state === 'lost')) {
      this.#findings.push(`table ${name} has a hole: the hashes ${rangeText(hole)} are lost`);
    }
    const status = mayHaveItems ? 'ACTIVE' : table.status;
    const spec = this.#withTimeToLive(table);
    this.#addWithIndexes({ ...table, spec, status, shards }, isAffected);
  }

  /** Shard settings from a newer map take precedence. A time to live that was switched off must not come back. */
  #withTimeToLive({ id, spec }: Table): Table['spec'] {
    const settings = highest(this.#copiesOf(id), (copy) => copy.settings.map)?.settings;
    if (!settings || settings.map <= this.#map.number) return spec;
    const { timeToLive, ...bare } = spec;
    this.#differ ||= timeToLive?.id !== settings.expiry?.id;
    return settings.expiry ? { ...bare, timeToLive: settings.expiry } : bare;
  }

  /**
   * An index is built again if it or its table may have lost writes. Otherwise it would keep entries of items that are gone, lack others,
   * and ignore changes whose versions it has seen before (I2).
   */
  #addWithIndexes(table: Table, isAffected: boolean): void {
    const kept: GlobalIndexSpec[] = [];
    const anew: GlobalIndexSpec[] = [];
    for (const index of this.#indexesOf(table)) {
      const entries = recordWith(this.#map.tables, index.table);
      if (entries?.status === 'DELETING') {
        if (this.#deleting(entries).length > 0) kept.push(index);
      } else if (entries && !isAffected && this.#isIntact(entries)) {
        kept.push(index);
        this.#tables.push(entries);
      } else {
        anew.push({ ...index, filled: [] });
        this.#findings.push(`index ${index.name} of table ${table.spec.name} is built again`);
      }
    }
    const { globalIndexes: _, ...bare } = table.spec;
    const spec = kept.length > 0 ? { ...bare, globalIndexes: kept } : bare;
    const ids = { nextTable: this.#nextTable, nextShard: this.#nextShard };
    const made = withIndexes(this.#lastingMap, { ...table, spec }, anew, ids);
    this.#nextTable = made.nextTable;
    this.#nextShard = made.nextShard;
    this.#tables.push(made.table, ...made.indexTables);
  }

  #isIntact(entries: Table): boolean {
    const unfit = unfitAmong(entries.shards, this.#copiesOf(entries.id), this.#survey.groups, true);
    const isWhole = unfit.size === 0 && !this.#dropped.has(entries.id);
    this.#differ ||= !isWhole;
    return isWhole && !this.#hasAffected(entries);
  }

  /** The global indexes of a table. Shard settings from a newer map take precedence over this one. */
  #indexesOf({ id, spec }: Table): readonly GlobalIndexSpec[] {
    const known = spec.globalIndexes ?? [];
    const settings = highest(this.#copiesOf(id), (copy) => copy.settings.map)?.settings;
    if (!settings || settings.map <= this.#map.number) return known;
    const indexes = settings.globalIndexes.map(
      (index) => known.find(({ table }) => table === index.id) ?? globalIndexFrom(index, spec),
    );
    this.#differ ||= indexes.length !== known.length || indexes.some((one) => !known.includes(one));
    return indexes;
  }
}

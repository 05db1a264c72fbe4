import { ByteReader, ByteWriter, copyBytes, equalBytes } from '../../../base/bytes/index.ts';
import type { FeatureLevel } from '../../../base/levels/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { CompactItem, Layout, pack, type StoredItem } from '../../item/index.ts';
import { hasRule } from '../../rules/index.ts';
import { isNameKey, LAYOUT_RANGE, layoutIdIn, layoutKey, nameKey } from '../keys.ts';
import { ABBREVIATED_BYTES_MAX, NameDictionary, namesOf } from '../name-dictionary.ts';
import { pairsIn } from '../pairs.ts';
import {
  type Abbreviation,
  encodeCompactValue,
  encodeJsonValue,
  isJsonValue,
  type Layouts,
  NO_LAYOUTS,
  openStoredValue,
  timestampIn,
  versionIn,
} from '../stored-value.ts';

// These bounds are rules of the state machine (V3). A layout counts with its bytes and `ENTRY_BYTES`.
const LAYOUT_BYTES_MAX = 4 * 1024;
const ENTRY_BYTES = 64;
const TABLE_BYTES_MAX = 64 * 1024;
const GROUP_BYTES_MAX = 1024 * 1024;
/** From the level of `shared-names` on, a table has this much room for layouts, and as much for names, whatever other tables have taken. */
const ASSURED_BYTES = 4 * 1024;
// Names have bounds of their own. A name counts with its bytes and `NAME_ENTRY_BYTES`.
const NAME_BYTES_MAX = 128;
const NAME_ENTRY_BYTES = 16;
const TABLE_NAME_BYTES_MAX = 32 * 1024;
/**
 * Names within maps may be data, such as ids. They get only this fraction of a table's budget, which leaves space for later
 * attributes.
 */
const NESTED_SHARE = 3 / 4;

interface TableLayouts {
  /** Keyed by the checksums of the layouts. If two checksums collide, only the first layout is shared. */
  readonly ids: Map<number, number>;
  bytes: number;
  readonly names: NameDictionary;
  nameBytes: number;
}

/** The part of the group's state that decides in which form items are stored, and that takes the records of new layouts. */
interface Host {
  readonly level: FeatureLevel;
  readonly extra: Write[];
}

/**
 * The layouts that the items of a group share, so that each item stores an id in the place of its names. They are part of the replicated
 * state, and stay until the group has no shard of their table. An id never leaves the group: moves, journals and messages carry their own
 * layouts. An item whose layout is not there keeps its own, which is abbreviated by the names that its table shares.
 *
 *     20 · id, u32                    →   table · layout
 *     20 · table, u32 · number, u32   →   length · name
 */
export class LayoutDictionary implements Layouts {
  readonly #host: Host;
  #layouts: (Layout | undefined)[] = [];
  /** For each id, the serial of the last layout that was found equal to it. The items of a bulk command share their layouts. */
  readonly #lastEqual: number[] = [];
  readonly #tables = new Map<number, TableLayouts>();
  #bytes = 0;
  #nameBytes = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Whether the group's level has the compact form. */
  get isInUse(): boolean {
    return hasRule(this.#host.level, 'compact-items');
  }

  /** The sum of the sizes of layouts and names, as they count towards the bounds. */
  get bytes(): number {
    return this.#bytes + this.#nameBytes;
  }

  get(id: number): Layout | undefined {
    return this.#layouts[id];
  }

  namesOf(table: number): NameDictionary | undefined {
    return this.#tables.get(table)?.names;
  }

  restore(state: Reader): void {
    this.#layouts = [];
    this.#tables.clear();
    this.#bytes = 0;
    this.#nameBytes = 0;
    for (const pair of pairsIn(state, LAYOUT_RANGE)) {
      const reader = new ByteReader(pair.value);
      if (isNameKey(pair.key)) this.#holdName(layoutIdIn(pair.key), pair.value);
      else this.#hold(layoutIdIn(pair.key), reader.varint(), reader.raw(reader.remaining));
    }
  }

  /** The stored value of an item of the table, in the form that the group's level has. */
  encode(item: StoredItem, version: number, table: number, timestamp = 0): Uint8Array {
    const compact = this.isInUse ? pack(item) : undefined;
    if (!compact) return encodeJsonValue(item, version, timestamp);
    const { layout } = compact;
    const reference =
      this.#idOf(layout, version, table) ?? this.#abbreviate(layout, version, table);
    return encodeCompactValue(compact, version, timestamp, reference);
  }

  /** The form in which this group stores a value that has come from another one. It has the same checksum. */
  adopt(value: Uint8Array, table: number): Uint8Array {
    if (isJsonValue(value) || !this.isInUse) return value;
    const item = openStoredValue(value, NO_LAYOUTS);
    return item instanceof CompactItem
      ? this.encode(item, versionIn(value), table, timestampIn(value))
      : value;
  }

  /** No item of the table is left. */
  forget(table: number): void {
    const known = this.#tables.get(table);
    for (const id of [...(known?.ids.values() ?? [])].sort((a, b) => a - b)) {
      this.#layouts[id] = undefined;
      this.#host.extra.push({ key: layoutKey(id), value: undefined });
    }
    for (let number = 1; number <= (known?.names.count ?? 0); number++)
      this.#host.extra.push({ key: nameKey(table, number), value: undefined });
    this.#bytes -= known?.bytes ?? 0;
    this.#nameBytes -= known?.nameBytes ?? 0;
    this.#tables.delete(table);
  }

  #idOf(layout: Layout, version: number, table: number): number | undefined {
    const { bytes } = layout;
    if (bytes.length > LAYOUT_BYTES_MAX) return undefined;
    const known = this.#tables.get(table);
    const id = known?.ids.get(layout.checksum);
    if (id !== undefined) {
      const shared = this.#layouts[id] as Layout;
      if (shared === layout || this.#lastEqual[id] === layout.serial) return id;
      if (!equalBytes(shared.bytes, bytes)) return undefined;
      this.#lastEqual[id] = layout.serial;
      return id;
    }
    const used = known?.bytes ?? 0;
    const room = this.#allowance(used, TABLE_BYTES_MAX, this.#bytes) - used;
    return isSampled(version) && ENTRY_BYTES + bytes.length <= room
      ? this.#add(table, layout)
      : undefined;
  }

  /** The bytes that a table may have in all, if it has `used` of the group's `total` now. */
  #allowance(used: number, tableMax: number, total: number): number {
    const shared = Math.min(tableMax, used + GROUP_BYTES_MAX - total);
    return hasRule(this.#host.level, 'shared-names') ? Math.max(shared, ASSURED_BYTES) : shared;
  }

  /** Undefined: the layout stays as it is, since too little would be saved. */
  #abbreviate(layout: Layout, version: number, table: number): Abbreviation | undefined {
    const { length } = layout.bytes;
    if (length > ABBREVIATED_BYTES_MAX || !hasRule(this.#host.level, 'shared-names'))
      return undefined;
    if (isSampled(version)) this.#addNames(layout, table);
    const bytes = this.namesOf(table)?.abbreviate(layout);
    return bytes && 4 * bytes.length <= 3 * length ? { table, bytes } : undefined;
  }

  #addNames(layout: Layout, table: number): void {
    const known = this.#tableOf(table);
    const allowance = this.#allowance(known.nameBytes, TABLE_NAME_BYTES_MAX, this.#nameBytes);
    for (const [name, isNested] of namesOf(layout)) {
      if (name.length > NAME_BYTES_MAX || !known.names.lacks(name)) continue;
      const needed = known.nameBytes + NAME_ENTRY_BYTES + name.length;
      if (needed > (isNested ? NESTED_SHARE : 1) * allowance) return;
      this.#holdName(table, name);
      this.#host.extra.push({ key: nameKey(table, known.names.count), value: copyBytes(name) });
    }
  }

  #holdName(table: number, name: Uint8Array): void {
    const known = this.#tableOf(table);
    known.names.add(name);
    known.nameBytes += NAME_ENTRY_BYTES + name.length;
    this.#nameBytes += NAME_ENTRY_BYTES + name.length;
  }

  #tableOf(table: number): TableLayouts {
    return this.#tables.getOrInsertComputed(table, () => ({
      ids: new Map(),
      bytes: 0,
      names: new NameDictionary(),
      nameBytes: 0,
    }));
  }

  #add(table: number, layout: Layout): number {
    const { bytes } = layout;
    // A table with a single layout has no use for names.
    if (this.#tables.get(table)?.ids.size && hasRule(this.#host.level, 'shared-names'))
      this.#addNames(layout, table);
    const free = this.#layouts.indexOf(undefined);
    const id = free < 0 ? this.#layouts.length : free;
    this.#hold(id, table, bytes);
    const value = new ByteWriter(8 + bytes.length).varint(table).raw(bytes).take();
    this.#host.extra.push({ key: layoutKey(id), value });
    return id;
  }

  #hold(id: number, table: number, bytes: Uint8Array): void {
    // A view would keep a whole slab alive.
    const layout = new Layout(bytes.slice());
    const known = this.#tableOf(table);
    while (this.#layouts.length < id) this.#layouts.push(undefined);
    this.#layouts[id] = layout;
    this.#lastEqual[id] = 0;
    known.ids.set(layout.checksum, id);
    known.bytes += ENTRY_BYTES + bytes.length;
    this.#bytes += ENTRY_BYTES + bytes.length;
  }
}

/**
 * Only every eighth write adds its layout or its names, so that the room goes to frequent layouts before rare ones. Multiplying by the golden ratio
 * keeps a workload with a short period from always being missed.
 */
function isSampled(version: number): boolean {
  return Math.imul(version, 0x9e3779b1) >>> 29 === 0;
}

import { ByteReader, ByteWriter, equalBytes } from '../../base/bytes/index.ts';
import { type FeatureLevel, supports } from '../../base/levels/index.ts';
import type { Reader, Write } from '../../storage/engine/index.ts';
import { CompactItem, Layout, pack, type StoredItem } from '../item/index.ts';
import { LAYOUT_RANGE, layoutIdIn, layoutKey } from './keys.ts';
import {
  encodeCompactValue,
  encodeJsonValue,
  isJsonValue,
  type Layouts,
  NO_LAYOUTS,
  openStoredValue,
  stampIn,
  versionIn,
} from './stored-value.ts';

// These bounds are rules of the state machine (V3). A layout counts with its bytes and `ENTRY_BYTES`.
const LAYOUT_BYTES_MAX = 4 * 1024;
const ENTRY_BYTES = 64;
const TABLE_BYTES_MAX = 64 * 1024;
const GROUP_BYTES_MAX = 1024 * 1024;

interface TableLayouts {
  /** By the checksums of the layouts. Of two with one checksum, only the first is shared. */
  readonly ids: Map<number, number>;
  bytes: number;
}

/** The part of the group's state that decides in which form items are stored, and that takes the records of new layouts. */
interface Host {
  readonly level: FeatureLevel;
  readonly extra: Write[];
}

/**
 * The layouts that the items of a group share, so that each item stores an id in the place of its names. They are part of the replicated
 * state, and stay until the group has no shard of their table. An id never leaves the group: moves carry each layout with its item, and
 * streams and backups have JSON. An item whose layout finds no room keeps its own names.
 *
 *     20 · id, u32   →   table · layout
 */
export class LayoutDictionary implements Layouts {
  readonly #host: Host;
  #layouts: (Layout | undefined)[] = [];
  readonly #tables = new Map<number, TableLayouts>();
  #bytes = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Whether the group's level has the compact form. */
  get isInUse(): boolean {
    return supports(this.#host.level, 'compact-items');
  }

  /** The sum of the layouts' sizes, as they count towards the bounds. */
  get bytes(): number {
    return this.#bytes;
  }

  get(id: number): Layout | undefined {
    return this.#layouts[id];
  }

  restore(state: Reader): void {
    this.#layouts = [];
    this.#tables.clear();
    this.#bytes = 0;
    const cursor = state.range(LAYOUT_RANGE);
    for (let pair = cursor.next(); pair; pair = cursor.next()) {
      const reader = new ByteReader(pair.value);
      this.#hold(layoutIdIn(pair.key), reader.varint(), reader.raw(reader.remaining));
    }
    cursor.close();
  }

  /** The stored value of an item of the table, in the form that the group's level has. */
  encode(item: StoredItem, version: number, table: number, stamp = 0): Uint8Array {
    const compact = this.isInUse ? pack(item) : undefined;
    if (!compact) return encodeJsonValue(item, version, stamp);
    return encodeCompactValue(compact, version, stamp, this.#idOf(compact.layout, version, table));
  }

  /** The form in which this group stores a value that has come from another one. It has the same checksum. */
  adopt(value: Uint8Array, table: number): Uint8Array {
    if (isJsonValue(value) || !this.isInUse) return value;
    const item = openStoredValue(value, NO_LAYOUTS);
    return item instanceof CompactItem
      ? this.encode(item, versionIn(value), table, stampIn(value))
      : value;
  }

  /** No item of the table is left. */
  forget(table: number): void {
    const known = this.#tables.get(table);
    for (const id of [...(known?.ids.values() ?? [])].sort((a, b) => a - b)) {
      this.#layouts[id] = undefined;
      this.#host.extra.push({ key: layoutKey(id), value: undefined });
    }
    this.#bytes -= known?.bytes ?? 0;
    this.#tables.delete(table);
  }

  #idOf(layout: Layout, version: number, table: number): number | undefined {
    const { bytes } = layout;
    if (bytes.length > LAYOUT_BYTES_MAX) return undefined;
    const known = this.#tables.get(table);
    const id = known?.ids.get(layout.checksum);
    if (id !== undefined) {
      const shared = this.#layouts[id] as Layout;
      return shared === layout || equalBytes(shared.bytes, bytes) ? id : undefined;
    }
    const room = Math.min(TABLE_BYTES_MAX - (known?.bytes ?? 0), GROUP_BYTES_MAX - this.#bytes);
    return isSampled(version) && ENTRY_BYTES + bytes.length <= room
      ? this.#add(table, bytes)
      : undefined;
  }

  #add(table: number, bytes: Uint8Array): number {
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
    const known = this.#tables.get(table) ?? { ids: new Map(), bytes: 0 };
    this.#tables.set(table, known);
    while (this.#layouts.length < id) this.#layouts.push(undefined);
    this.#layouts[id] = layout;
    known.ids.set(layout.checksum, id);
    known.bytes += ENTRY_BYTES + bytes.length;
    this.#bytes += ENTRY_BYTES + bytes.length;
  }
}

/**
 * Only every eighth write adds its layout, so that the room goes to frequent layouts before rare ones. Multiplying by the golden ratio
 * keeps a workload with a short period from always being missed.
 */
function isSampled(version: number): boolean {
  return Math.imul(version, 0x9e3779b1) >>> 29 === 0;
}

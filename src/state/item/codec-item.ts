import {
  type ByteReader,
  type ByteWriter,
  equalBytes,
  MalformedError,
} from '../../base/bytes/index.ts';
import { CompactItem } from './compact/compact-item.ts';
import { Layout } from './compact/layout.ts';
import type { StoredItem } from './operation.ts';

/*
 * An item in a command, a lock or a block of the journal. Neither JSON nor a layout is ever empty, so that a length of 0 announces the
 * next form.
 *
 *     size · JSON
 *     size · 0 · length of the JSON · layout · values
 *     size · 0 · length of the JSON · 0 · number of an earlier layout in the same command or block · values
 *
 * Puts have the second form from the level of `compact-items` on. Everything else needs `compact-changes`.
 */

/** The layouts that one command or block has written inline so far. The ids of a dictionary would mean nothing outside its group. */
export class EarlierLayouts {
  readonly #layouts: Layout[] = [];
  /** Keyed by their checksums. Only writers fill this. */
  #numbers: Map<number, number> | undefined;
  #indexed = 0;

  get count(): number {
    return this.#layouts.length;
  }

  add(layout: Layout): void {
    this.#layouts.push(layout);
  }

  get(number: number): Layout | undefined {
    return this.#layouts[number];
  }

  /** The result depends only on the bytes of the layouts (V3). */
  find(layout: Layout): number | undefined {
    const layouts = this.#layouts;
    this.#numbers ??= new Map();
    for (; this.#indexed < layouts.length; this.#indexed++)
      this.#numbers.set((layouts[this.#indexed] as Layout).checksum >>> 2, this.#indexed);
    const number = this.#numbers.get(layout.checksum >>> 2);
    const found = number === undefined ? undefined : layouts[number];
    return found && (found === layout || equalBytes(found.bytes, layout.bytes))
      ? number
      : undefined;
  }
}

/** Writes the item in the form that it has: see `formForReceiver`. */
export function writeStoredItem(
  writer: ByteWriter,
  item: StoredItem,
  earlier?: EarlierLayouts,
): void {
  writer.varint(item.size);
  if (!(item instanceof CompactItem)) {
    writer.bytes(item.json);
    return;
  }
  writer.u8(0).varint(item.jsonLength);
  const number = earlier?.find(item.layout);
  if (number === undefined) {
    writer.bytes(item.layout.bytes);
    earlier?.add(item.layout.detached());
  } else writer.u8(0).varint(number);
  writer.bytes(item.values);
}

/** The bytes are views. Throws {@link MalformedError}. */
export function readStoredItem(reader: ByteReader, earlier?: EarlierLayouts): StoredItem {
  const size = reader.varint();
  if (!reader.skip(0)) return { json: reader.bytes(), size };
  const jsonLength = reader.varint();
  const isKnown = reader.skip(0);
  const layout = isKnown ? earlier?.get(reader.varint()) : new Layout(reader.bytes());
  if (!layout) throw new MalformedError('an item refers to a layout that is not there');
  if (!isKnown) earlier?.add(layout);
  return new CompactItem(size, jsonLength, layout, reader.bytes());
}

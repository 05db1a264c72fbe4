import { utf8Text } from '../../../base/bytes/index.ts';
import type { StoredItem } from '../operation.ts';
import { decodeStoredItem, encodeStoredItem, unescaped } from '../stored-item.ts';
import type { AttributeValue, Item } from '../value.ts';
import type { CompactItem } from './compact-item.ts';
import { decodeAttribute } from './pick.ts';

/** The attributes of a compact item, which are decoded on demand. Most puts need only their keys. */
export class ItemView implements Item {
  readonly stored: CompactItem;
  readonly #found = new Map<string, AttributeValue | undefined>();
  #all: Item | undefined;

  constructor(stored: CompactItem) {
    this.stored = stored;
  }

  get size(): number {
    return this.stored.layout.shape(0).length / 2;
  }

  /** All attributes, as a plain `Map`. */
  get decoded(): Item {
    this.#all ??= decodeStoredItem(this.stored.json);
    return this.#all;
  }

  get(name: string): AttributeValue | undefined {
    if (!this.#found.has(name)) this.#found.set(name, decodeAttribute(this.stored, name));
    return this.#found.get(name);
  }

  has(name: string): boolean {
    return this.get(name) !== undefined;
  }

  *keys(): MapIterator<string> {
    const { layout } = this.stored;
    const shape = layout.shape(0);
    for (let i = 0; i < shape.length; i += 2)
      yield unescaped(utf8Text(layout.bytes.subarray(shape[i], shape[i + 1])));
  }

  values(): MapIterator<AttributeValue> {
    return this.decoded.values();
  }

  entries(): MapIterator<[string, AttributeValue]> {
    return this.decoded.entries();
  }

  [Symbol.iterator](): MapIterator<[string, AttributeValue]> {
    return this.entries();
  }

  forEach(visit: (value: AttributeValue, name: string, item: Item) => void): void {
    this.decoded.forEach(visit);
  }
}

/** Like `encodeStoredItem`, but an item that has been packed already stays as it is. */
export function storedFormOf(item: Item): StoredItem {
  return item instanceof ItemView ? item.stored : encodeStoredItem(item);
}

import { ByteWriter, concatBytes, utf8 } from '../../../base/bytes/index.ts';
import { afterValue } from '../compact-format.ts';
import { sizeOfItem } from '../size.ts';
import { valueText } from '../stored-item.ts';
import type { AttributeValue, Item } from '../value.ts';
import { CompactItem } from './compact-item.ts';
import { Layout } from './layout.ts';
import { NameFinder, storedName } from './name-finder.ts';
import { packValue } from './pack.ts';
import { unpackValue } from './unpack.ts';

/** The JSON of an attribute has two quotes, a colon, and a comma or the closing brace besides its name and value. */
const PUNCTUATION_BYTES = 4;

/**
 * Returns the item with `changed` in the place of its attributes `replaced`, and copies the bytes of all others. Attributes keep their
 * positions, and new ones come last. The result is what `pack` makes of the changed item. Undefined: the maps in the changed attributes
 * have other names than before, so that the item has to be packed again.
 */
export function splice(item: CompactItem, replaced: Item, changed: Item): CompactItem | undefined {
  const { layout, bytes } = item;
  const shape = layout.shape(0);
  const finder = new NameFinder([...replaced.keys()].map((name) => [name, changed.get(name)]));
  const parts: Uint8Array[] = [];
  const removed = new Set<number>();
  let jsonLength = shape.length > 0 ? item.jsonLength : 1;
  const add = (nameBytes: number, value: AttributeValue, shapes: Iterable<number>) => {
    const json = utf8(valueText(value));
    const packed = packValue(json, layout, [...shapes]);
    if (packed) parts.push(packed);
    jsonLength += nameBytes + json.length + PUNCTUATION_BYTES;
    return packed !== undefined;
  };

  let copied = item.start;
  for (let i = 0, at = item.start; i < shape.length; i += 2) {
    const end = afterValue(bytes, at, bytes.length);
    const found = finder.find(layout.bytes, shape[i] as number, shape[i + 1] as number);
    if (found) {
      const shapes = new Set<number>();
      const nameBytes = (shape[i + 1] as number) - (shape[i] as number);
      jsonLength -= nameBytes + unpackValue(item, at, shapes).length + PUNCTUATION_BYTES;
      if (at > copied) parts.push(bytes.subarray(copied, at));
      copied = end;
      if (found.value ? !add(nameBytes, found.value, shapes) : shapes.size > 0) return undefined;
      if (!found.value) removed.add(i);
    }
    at = end;
  }
  parts.push(bytes.subarray(copied));
  const added: Uint8Array[] = [];
  for (const [name, value] of changed) {
    if (replaced.has(name)) continue;
    const stored = storedName(name);
    if (!add(stored.length, value, [])) return undefined;
    added.push(stored);
  }

  const size = item.size - sizeOfItem(replaced) + sizeOfItem(changed);
  const next = removed.size + added.length > 0 ? withOtherNames(layout, removed, added) : layout;
  return new CompactItem(size, Math.max(jsonLength, '{}'.length), next, concatBytes(parts));
}

/** The layout with other names in the item's own shape. `removed` has offsets in that shape. */
function withOtherNames(
  layout: Layout,
  removed: ReadonlySet<number>,
  added: readonly Uint8Array[],
): Layout {
  const shape = layout.shape(0);
  const names = new ByteWriter();
  for (let i = 0; i < shape.length; i += 2)
    if (!removed.has(i)) names.bytes(layout.bytes.subarray(shape[i], shape[i + 1]));
  for (const name of added) names.bytes(name);
  const others = layout.bytes.subarray(layout.bytesOf(0).length);
  return new Layout(new ByteWriter().bytes(names.view()).raw(others).take());
}

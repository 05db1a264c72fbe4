import { concatBytes, utf8, utf8Text } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import { afterString } from './json-strings.ts';
import type { StoredItem } from './operation.ts';
import { sizeOfItem } from './size.ts';
import { decodeStoredItem, encodeAttributeMap } from './stored-item.ts';
import type { Item } from './value.ts';

/** A smaller item is parsed as a whole about as quickly as its attributes are found, in bytes of JSON. */
export const PARTIAL_BYTES_MIN = 2048;

const QUOTE = 0x22;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

const [OPEN, COMMA, CLOSE] = ['{', ',', '}'].map(utf8) as [Uint8Array, Uint8Array, Uint8Array];

/** The positions of a name and its value in the JSON. */
interface Member {
  readonly name: string;
  readonly start: number;
  readonly end: number;
}

/**
 * Some top-level attributes of an item's JSON. The others are only skipped, which takes a small part of the time for parsing them, and
 * allocates nothing. An update of one counter therefore costs little however many maps the item has besides.
 */
export class PartialItem {
  /** The named attributes that the item has, in its order. */
  readonly attributes: Item;
  readonly #stored: StoredItem;
  readonly #members: Member[] = [];

  constructor(stored: StoredItem, names: ReadonlySet<string>) {
    const { json } = stored;
    this.#stored = stored;
    for (let start = 1; start < json.length - 1; ) {
      const nameEnd = afterString(json, start);
      if (nameEnd < 0) throw damaged(json, start);
      const end = afterObject(json, nameEnd + 1);
      const name = decodeName(json, start, nameEnd);
      if (names.has(name)) this.#members.push({ name, start, end });
      start = end + 1;
    }
    const parts = this.#members.map(({ start, end }) => json.subarray(start, end));
    this.attributes = decodeStoredItem(objectOf(parts));
  }

  /**
   * The whole item with `changed` in the place of some named attributes. Its bytes and its size are those that `encodeStoredItem` gives for
   * the changed map: attributes keep their positions, and new ones come last. The size may exceed the limit for items.
   */
  with(replaced: Item, changed: Item): StoredItem {
    const { json, size } = this.#stored;
    const parts: Uint8Array[] = [];
    const add = (name: string) => {
      const value = changed.get(name);
      if (value) parts.push(encodeAttributeMap(new Map([[name, value]])).subarray(1, -1));
    };
    let from = 1;
    for (const { name, start, end } of this.#members) {
      if (!replaced.has(name)) continue;
      if (start > from) parts.push(json.subarray(from, start - 1));
      add(name);
      from = end + 1;
    }
    if (from < json.length - 1) parts.push(json.subarray(from, -1));
    for (const name of changed.keys()) if (!replaced.has(name)) add(name);
    return {
      json: objectOf(parts),
      size: size - sizeOfItem(replaced) + sizeOfItem(changed),
    };
  }
}

function objectOf(members: readonly Uint8Array[]): Uint8Array {
  return concatBytes([OPEN, ...members.flatMap((one, i) => (i > 0 ? [COMMA, one] : [one])), CLOSE]);
}

function decodeName(json: Uint8Array, start: number, end: number): string {
  const text = utf8Text(json.subarray(start + 1, end - 1));
  return text.includes('\\') ? (JSON.parse(`"${text}"`) as string) : text;
}

/** The position after the object that begins at `start`. */
function afterObject(json: Uint8Array, start: number): number {
  if (json[start] !== OPEN_BRACE) throw damaged(json, start);
  let depth = 0;
  for (let at = start; at >= 0 && at < json.length; ) {
    const byte = json[at];
    at = byte === QUOTE ? afterString(json, at) : at + 1;
    if (byte === OPEN_BRACE) depth++;
    else if (byte === CLOSE_BRACE && --depth === 0) return at;
  }
  throw damaged(json, start);
}

function damaged(json: Uint8Array, at: number): Error {
  return new InvariantError(`a stored item is damaged at ${at} of ${json.length}`);
}

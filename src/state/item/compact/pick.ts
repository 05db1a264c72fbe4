import { characterCodes, utf8Text, utf8TextIn } from '../../../base/bytes/index.ts';
import {
  afterValue,
  afterVarint,
  BINARY,
  charactersOf,
  DIGITS,
  damaged,
  FALSE,
  HEX_DIGITS,
  HEX_TEXT,
  LIST,
  LONG_TEXT,
  MAP,
  NULL,
  NUMBER,
  STRING_SET,
  TEXT_BYTES_MAX,
  TRUE,
  UUID,
} from '../compact-format.ts';
import { MAX_VALUE_LEVELS } from '../compare.ts';
import type { Path } from '../expression.ts';
import { NumberList } from '../number-list.ts';
import { decodeStoredValueText, unescaped } from '../stored-item.ts';
import type { AttributeMap, AttributeValue, Item } from '../value.ts';
import type { CompactItem } from './compact-item.ts';
import { NameFinder } from './name-finder.ts';
import { PathNode } from './path-node.ts';
import { unpackValue } from './unpack.ts';

/** A placeholder for the list elements that precede a wanted one. */
const SKIPPED: AttributeValue = { type: 'NULL' };
/** These are the objects that JSON is decoded to, since the steps of an evaluation may depend on the identity of values. */
const CONSTANTS = new Map([
  [TRUE, decodeStoredValueText('{"BOOL":true}')],
  [FALSE, decodeStoredValueText('{"BOOL":false}')],
  [NULL, decodeStoredValueText('{"NULL":true}')],
]);

/** Decodes the values at some paths of compact items, and skips all others. The values never refer to the item's bytes. */
export class Picker {
  /** Whether the last read decoded a whole map, list or set, whose cost the stored length does not bound. */
  hasDecodedCollection = false;
  readonly #root: PathNode;
  /** The result of `lend`, and the members that it has. */
  #lent: Map<string, AttributeValue> | undefined;
  #lentMembers: readonly PathNode[] | undefined;

  constructor(paths: readonly Path[]) {
    this.#root = PathNode.rootOf(paths);
  }

  /** Returns an item in which each path leads to the same value as in the whole item, or likewise to none. */
  read(item: CompactItem): Item {
    return this.#fill(new Map(), item, this.#find(item), 1);
  }

  /** Like `read`, but the next call may change the result. Making a map takes longer than decoding a value. */
  lend(item: CompactItem): Item {
    const members = this.#find(item);
    const names = this.#root.membersByRank;
    if (!this.#lent || names !== this.#lentMembers) this.#lent = new Map();
    this.#lentMembers = names;
    return this.#fill(this.#lent, item, members, 1);
  }

  #find({ layout, bytes, start }: CompactItem): readonly PathNode[] {
    this.hasDecodedCollection = false;
    return this.#root.findMembers(layout, 0, bytes, start, bytes.length);
  }

  #fill(
    map: Map<string, AttributeValue>,
    item: CompactItem,
    members: readonly PathNode[],
    level: number,
  ): AttributeMap {
    for (const member of members) map.set(member.name, this.#value(item, member, level));
    return map;
  }

  #value(item: CompactItem, node: PathNode, level: number): AttributeValue {
    const tag = item.bytes[node.start] as number;
    if (node.isLeaf) {
      if (tag >= STRING_SET) this.hasDecodedCollection = true;
      return decodeValue(item, node.start, node.end);
    }
    if (level > MAX_VALUE_LEVELS) throw damaged(node.start);
    const found = node.findWithin(item.layout, item.bytes);
    if (tag === MAP) return { type: 'M', value: this.#fill(new Map(), item, found, level + 1) };
    if (tag !== LIST) return SKIPPED;
    const list: AttributeValue[] = [];
    for (const element of found) {
      while (list.length < element.rank) list.push(SKIPPED);
      list.push(this.#value(item, element, level + 1));
    }
    return { type: 'L', value: list };
  }
}

/** Decodes one attribute. Undefined: the item has none of this name. */
export function decodeAttribute(item: CompactItem, name: string): AttributeValue | undefined {
  const { layout, bytes } = item;
  const shape = layout.shape(0);
  const finder = new NameFinder([[name, true]]);
  for (let i = 0, at = item.start; i < shape.length; i += 2) {
    const end = afterValue(bytes, at, bytes.length);
    if (finder.find(layout.bytes, shape[i] as number, shape[i + 1] as number))
      return decodeValue(item, at, end);
    at = end;
  }
  return undefined;
}

/** Decodes all attributes one by one. This is faster than the JSON of the whole item if most of it is a binary or a vector. */
export function decodeAttributes(item: CompactItem): Item {
  const { layout, bytes } = item;
  const shape = layout.shape(0);
  const attributes = new Map<string, AttributeValue>();
  for (let i = 0, at = item.start; i < shape.length; i += 2) {
    const name = utf8TextIn(layout.bytes, shape[i] as number, shape[i + 1] as number);
    const end = afterValue(bytes, at, bytes.length);
    attributes.set(unescaped(name), decodeValue(item, at, end));
    at = end;
  }
  return attributes;
}

/** Binaries, vectors, and the scalars that filters and keys have are decoded here. All others go through their JSON. */
function decodeValue(item: CompactItem, at: number, end: number): AttributeValue {
  const { bytes } = item;
  const tag = bytes[at] as number;
  if (tag === BINARY) return { type: 'B', value: bytes.slice(afterVarint(bytes, at + 1), end) };
  const vector = tag === LIST && NumberList.of(bytes, afterVarint(bytes, at + 1), end);
  if (vector) return vector;
  if (tag <= TEXT_BYTES_MAX || tag === LONG_TEXT) {
    const start = tag === LONG_TEXT ? afterVarint(bytes, at + 1) : at + 1;
    return { type: 'S', value: unescaped(utf8TextIn(bytes, start, end)) };
  }
  if (tag < UUID) {
    const value = nibbleText(
      bytes,
      at + 1,
      charactersOf(tag),
      tag < HEX_TEXT ? DIGITS : HEX_DIGITS,
    );
    return { type: tag >= NUMBER && tag < HEX_TEXT ? 'N' : 'S', value };
  }
  return CONSTANTS.get(tag) ?? decodeStoredValueText(utf8Text(unpackValue(item, at)));
}

function nibbleText(bytes: Uint8Array, start: number, length: number, alphabet: string): string {
  const codes = characterCodes(length);
  for (let i = 0; i < length; i++) {
    const byte = bytes[start + (i >> 1)] as number;
    codes[i] = alphabet.charCodeAt(i & 1 ? byte & 15 : byte >> 4);
  }
  return String.fromCharCode(...codes);
}

import { copyBytes, utf8 } from '../../../base/bytes/index.ts';
import { encodeBase64Into } from '../base64.ts';
import {
  afterValue,
  afterVarint,
  BINARY,
  BINARY_SET,
  charactersOf,
  DIGITS,
  damaged,
  FALSE,
  HEX_DIGITS,
  HEX_TEXT,
  JSON_LENGTH_MAX,
  LIST,
  LONG_NUMBER,
  LONG_TEXT,
  MAP,
  NULL,
  NUMBER,
  NUMBER_SET,
  STRING_SET,
  TEXT_BYTES_MAX,
  TRUE,
  UUID,
  UUID_BYTES,
  UUID_HYPHENS,
  varintAt,
} from '../compact-format.ts';
import { MAX_VALUE_LEVELS } from '../compare.ts';
import { Layout } from './layout.ts';
import type { PathNode } from './path-node.ts';
import { Scratch } from './scratch.ts';

/** The part of a `CompactItem` that is read here. */
export interface Packed {
  readonly jsonLength: number;
  readonly layout: Layout;
  readonly bytes: Uint8Array;
  readonly start: number;
}

/** Returns the JSON that the item was packed from. Throws if the bytes are damaged. */
export function unpack(item: Packed): Uint8Array {
  output.reserve(jsonBytesMax(item));
  return copyBytes(output.bytes, 0, unpackInto(item, output, 0));
}

/** The room that a target needs for the JSON of an item, or of parts of it. */
export function jsonBytesMax({ jsonLength }: Packed): number {
  if (jsonLength > JSON_LENGTH_MAX) throw damaged(0);
  return jsonLength + SLACK_BYTES;
}

/** Writes the JSON of an item at `from`, and returns the position after it. */
export function unpackInto(item: Packed, into: Scratch, from: number): number {
  const end = load(item, item.start, item.bytes.length, into, from);
  const to = writeValues(MAP, 0, item.layout.bytes.length, end, from, 1);
  if (to !== limit) throw damaged(to - from);
  return to;
}

/** Like {@link unpackInto}, for the parts of the item that `project` returns for these paths. */
export function unpackPathsInto(
  item: Packed,
  paths: PathNode,
  into: Scratch,
  from: number,
): number {
  const end = load(item, item.start, item.bytes.length, into, from);
  paths.findMembers(item.layout, 0, source.bytes, item.layout.bytes.length, end);
  return enclose(true, from, writeParts(paths.membersByRank, true, from, 1));
}

/**
 * Returns the JSON of the value at `at`, as a view that is valid until the next call. The shape of each map is added to `shapes` when
 * the map ends, which is the order in which the packer numbers them.
 */
export function unpackValue(item: Packed, at: number, shapes?: Set<number>): Uint8Array {
  output.reserve(jsonBytesMax(item));
  const end = load(item, at, afterValue(item.bytes, at, item.bytes.length), output, 0);
  seen = shapes;
  return output.bytes.subarray(1, writeValues(LIST, 0, item.layout.bytes.length, end, 0, 1) - 1);
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const HYPHEN = 0x2d;
const COLON = 0x3a;
const OPEN_BRACKET = 0x5b;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACKET = 0x5d;
const CLOSE_BRACE = 0x7d;
/** Longer texts are copied by native code. */
const LOOP_BYTES_MAX = 127;
/** The length is checked before each value and each long copy. No more is written between two checks, or read beyond a text. */
const SLACK_BYTES = 512;

/** Texts of up to 12 bytes, as three words and the length. A word is written as quickly as a byte. */
function wordsOf(text: string): Int32Array {
  const padded = new Uint8Array(12);
  padded.set(utf8(text));
  const view = new DataView(padded.buffer);
  return Int32Array.from([0, 4, 8].map((at) => view.getInt32(at, true)).concat(text.length));
}

/** The text that follows `{"` in the JSON of a value, indexed by its tag. */
const HEADS = Array.from({ length: 256 }, (_, tag) => {
  const text = {
    [TRUE]: 'BOOL":true',
    [FALSE]: 'BOOL":false',
    [NULL]: 'NULL":true',
    [STRING_SET]: 'SS":',
    [NUMBER_SET]: 'NS":',
    [BINARY_SET]: 'BS":',
    [LIST]: 'L":',
    [MAP]: 'M":',
  }[tag];
  return text === undefined ? undefined : wordsOf(text);
});

const [S, N, B] = [0x53, 0x4e, 0x42];
/** The letter of the type of a string, number or binary by its tag, and otherwise 0. */
const LETTERS = Uint8Array.from({ length: 256 }, (_, tag) => {
  if (tag === BINARY) return B;
  if ((tag >= NUMBER && tag < HEX_TEXT) || tag === LONG_NUMBER) return N;
  return tag <= UUID || tag === LONG_TEXT ? S : 0;
});
/** `":{"`, between a name and the type of its value. */
const AFTER_NAME = QUOTE | (COLON << 8) | (OPEN_BRACE << 16) | (QUOTE << 24);
/** `,{"`, before the type of an element of a list. */
const BEFORE_ELEMENT = COMMA | (OPEN_BRACE << 8) | (QUOTE << 16);
/** `?":"` without the letter. */
const AFTER_LETTER = (QUOTE << 8) | (COLON << 16) | (QUOTE << 24);

/** The two characters that each byte stands for. */
function pairsOf(alphabet: string): Uint16Array {
  const pair = (byte: number) =>
    alphabet.charCodeAt(byte >> 4) | (alphabet.charCodeAt(byte & 15) << 8);
  return Uint16Array.from({ length: 256 }, (_, byte) => pair(byte));
}
const DIGIT_PAIRS = pairsOf(DIGITS);
const HEX_PAIRS = pairsOf(HEX_DIGITS);

function fourCharacters(pairs: Uint16Array, twoBytes: number): number {
  return (pairs[twoBytes & 0xff] as number) | ((pairs[twoBytes >> 8] as number) << 16);
}

// The conversion in progress. The source has the layout and then the values, so that texts can be copied in whole words whatever follows
// them. The layout stays there between the values of an item, since copying it for each would take quadratic time.
const source = new Scratch();
/** The target of the conversions whose caller has none. */
const output = new Scratch();
let target = output;
let layout = new Layout(new Uint8Array(0));
let limit = 0;
let seen: Set<number> | undefined;

/** Returns where the values end in the source. */
function load(item: Packed, start: number, end: number, into: Scratch, from: number): number {
  const { bytes } = item;
  const names = item.layout.bytes;
  const isLost = source.reserve(names.length + bytes.length + SLACK_BYTES);
  if (isLost || layout !== item.layout) source.bytes.set(names);
  source.bytes.set(end - start === bytes.length ? bytes : bytes.subarray(start, end), names.length);
  layout = item.layout;
  target = into;
  limit = from + item.jsonLength;
  seen = undefined;
  return names.length + end - start;
}

/** Writes what the nodes select of their values, each after a comma. A map or list of which nothing is selected is left out. */
function writeParts(
  nodes: readonly PathNode[],
  isMap: boolean,
  from: number,
  level: number,
): number {
  const { view } = target;
  let to = from;
  for (const node of nodes) {
    if (to > limit || level > MAX_VALUE_LEVELS) throw damaged(node.start);
    let separator = to;
    if (isMap) {
      view.setUint16(to, COMMA | (QUOTE << 8), true);
      separator = copy(node.nameStart, node.nameEnd, to + 2) + 1;
      view.setUint8(separator - 1, QUOTE);
    }
    const after = writePart(node, separator + 1, level);
    if (after === separator + 1) continue;
    view.setUint8(separator, isMap ? COLON : COMMA);
    to = after;
  }
  return to;
}

/** Returns `from` if nothing of the value is selected. The byte before `from` is overwritten. */
function writePart(node: PathNode, from: number, level: number): number {
  if (node.isLeaf) return writeValues(LIST, 0, node.start, node.end, from - 1, level) - 1;
  const tag = source.bytes[node.start] as number;
  const found = node.findWithin(layout, source.bytes);
  if (found.length === 0) return from;
  const isMap = tag === MAP;
  target.view.setUint16(from, OPEN_BRACE | (QUOTE << 8), true);
  const first = writeHead(tag, from + 2);
  const last = writeParts(isMap ? node.membersByRank : found, isMap, first, level + 1);
  if (last === first) return from;
  target.view.setUint8(enclose(isMap, first, last), CLOSE_BRACE);
  return last + 2;
}

/**
 * Writes the values of a map, list or set from `from` on, with the braces or brackets, and returns the position after them. Names, strings
 * and numbers are handled in this one loop, since a call for each would take as long as copying it.
 */
function writeValues(
  kind: number,
  shape: number,
  start: number,
  end: number,
  from: number,
  level: number,
): number {
  const { bytes, view: words } = source;
  const { view } = target;
  const last = limit;
  const isMap = kind === MAP;
  const member = kind >= LIST ? 0 : kind === STRING_SET ? S : kind === NUMBER_SET ? N : B;
  if (level > MAX_VALUE_LEVELS && member === 0 && start < end) throw damaged(start);
  const namesEnd = isMap ? layout.startOf(shape + 1) : 0;
  let name = isMap ? afterVarint(bytes, layout.startOf(shape)) : 0;
  let to = from;
  let at = start;
  while (at < end) {
    if (to > last) throw damaged(at);
    const tag = words.getUint8(at);
    const letter = LETTERS[tag] as number;
    if (isMap) {
      if (name >= namesEnd) throw damaged(at);
      view.setUint16(to, COMMA | (QUOTE << 8), true);
      const length = words.getUint8(name);
      if (length <= LOOP_BYTES_MAX) {
        copyWords(words, name + 1, length, view, to + 2);
        name += 1 + length;
        to += 2 + length;
      } else {
        const first = afterVarint(bytes, name);
        name = first + varintAt(bytes, name);
        to = copy(first, name, to + 2);
      }
      view.setInt32(to, AFTER_NAME, true);
      to += 4;
    } else if (member === 0) {
      view.setInt32(to, BEFORE_ELEMENT, true);
      to += 3;
    }
    if (member !== 0) {
      if (letter !== member) throw damaged(at);
      view.setUint16(to, COMMA | (QUOTE << 8), true);
      to += 2;
    } else if (letter !== 0) {
      view.setInt32(to, letter | AFTER_LETTER, true);
      to += 4;
    } else if (tag <= NULL) {
      to = writeHead(tag, to);
      view.setUint8(to++, CLOSE_BRACE);
      at++;
      continue;
    } else {
      const after = afterValue(bytes, at, end);
      to = writeCollection(tag, at, after, to, level);
      at = after;
      continue;
    }
    if (tag <= TEXT_BYTES_MAX) {
      copyWords(words, at + 1, tag, view, to);
      at += 1 + tag;
      to += tag;
    } else if (tag < UUID) {
      const pairs = tag < HEX_TEXT ? DIGIT_PAIRS : HEX_PAIRS;
      const length = charactersOf(tag);
      for (let i = 0; i < length; i += 4) {
        const two = words.getUint16(at + 1 + (i >> 1), true);
        view.setInt32(to + i, fourCharacters(pairs, two), true);
      }
      at += (length + 3) >> 1;
      to += length;
    } else {
      const after = afterValue(bytes, at, end);
      to = writeLong(tag, at, after, to);
      at = after;
    }
    view.setUint16(to, QUOTE | (CLOSE_BRACE << 8), true);
    to += member === 0 ? 2 : 1;
  }
  if (at !== end || name !== namesEnd) throw damaged(end);
  return enclose(isMap, from, to);
}

/** Puts braces or brackets around values that each follow a comma. Returns the position after them. */
function enclose(isMap: boolean, from: number, to: number): number {
  const { view } = target;
  const last = to === from ? to + 1 : to;
  view.setUint8(from, isMap ? OPEN_BRACE : OPEN_BRACKET);
  view.setUint8(last, isMap ? CLOSE_BRACE : CLOSE_BRACKET);
  return last + 1;
}

function writeHead(tag: number, from: number): number {
  const { view } = target;
  const head = HEADS[tag];
  if (!head) throw damaged(from);
  for (let i = 0; i < 3; i++) view.setInt32(from + 4 * i, head[i] as number, true);
  return from + (head[3] as number);
}

/** Writes a set, list or map, from its type on. */
function writeCollection(
  tag: number,
  at: number,
  end: number,
  from: number,
  level: number,
): number {
  const { bytes } = source;
  let to = writeHead(tag, from);
  if (tag === MAP) {
    const start = afterVarint(bytes, at + 1);
    const shape = varintAt(bytes, start);
    to = writeValues(MAP, shape, afterVarint(bytes, start), end, to, level + 1);
    seen?.add(shape);
  } else to = writeValues(tag, 0, afterVarint(bytes, at + 1), end, to, level + 1);
  target.view.setUint8(to, CLOSE_BRACE);
  return to + 1;
}

/** Writes the text of a UUID, or of a string, number or binary that has its length after the tag. */
function writeLong(tag: number, at: number, end: number, from: number): number {
  const { bytes, view: words } = source;
  const { view } = target;
  if (tag === UUID) {
    let to = from;
    for (let i = 1; i < UUID_BYTES; i += 2) {
      view.setInt32(to, fourCharacters(HEX_PAIRS, words.getUint16(at + i, true)), true);
      to += 4;
      if ((UUID_HYPHENS >> i) & 1) view.setUint8(to++, HYPHEN);
    }
    return to;
  }
  const start = afterVarint(bytes, at + 1);
  if (tag !== BINARY) return copy(start, end, from);
  if (from + (4 * (end - start)) / 3 > limit) throw damaged(at);
  return encodeBase64Into(bytes, start, end, view, from);
}

function copy(start: number, end: number, from: number): number {
  const to = from + end - start;
  if (to > limit) throw damaged(start);
  if (end - start > LOOP_BYTES_MAX) target.bytes.set(source.bytes.subarray(start, end), from);
  else copyWords(source.view, start, end - start, target.view, from);
  return to;
}

/** May copy up to eight extra bytes, which later writes overwrite. */
function copyWords(
  words: DataView,
  start: number,
  length: number,
  view: DataView,
  from: number,
): void {
  let i = 0;
  do {
    view.setInt32(from + i, words.getInt32(start + i, true), true);
    view.setInt32(from + i + 4, words.getInt32(start + i + 4, true), true);
    i += 8;
  } while (i < length);
}

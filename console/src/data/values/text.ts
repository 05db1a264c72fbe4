// An item as the text of the editor. Both notations keep every value. Plain JSON has three tags for what JSON lacks:
// {"$binary": BASE64}, {"$set": [MEMBERS]}, and {"$map": {…}} around a map that would be taken for a tag.

import { encodeBase64, MAX_ITEM_BYTES } from '../../../../src/state/item/index.ts';
import {
  ExactNumber,
  isMembers,
  JsonParser,
  type KeyAttribute,
  type Members,
  mapMembers,
  rowOf,
  SyntaxFault,
  typedValue,
} from '../../../../src/tools/formats/portable.ts';
import type { AttributeValue, Item } from './wire.ts';

export type Notation = 'plain' | 'typed';

export type ParsedItem =
  | { readonly item: Item; readonly problem?: undefined }
  | { readonly item?: undefined; readonly problem: string };

const TAGS = ['$binary', '$set', '$map'];
/** A list or map up to this length stays on one line. */
const INLINE_LENGTH_MAX = 60;

export function itemText(item: Item, notation: Notation): string {
  return block('{', membersText(item, '  ', notation === 'plain' ? plainText : typedText), '}', '');
}

/** Reads an item, and checks it as PutItem would for a table with these keys. */
export function parseItem(
  text: string,
  notation: Notation,
  keys: readonly KeyAttribute[],
): ParsedItem {
  try {
    const members = parseJson(text);
    if (!isObject(members)) return { problem: 'An item is an object, within { and }.' };
    const row = rowOf(1, notation === 'plain' ? mapMembers(members, untagged) : members, keys);
    return row.item ? { item: row.item } : { problem: row.problem.replace(/^the /, 'The ') };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return { problem: error.message };
  }
}

/** Converts a value in plain JSON to the JSON of the API. Throws a SyntaxError. */
export function parsePlainValue(text: string): Members {
  return untagged(parseJson(text));
}

type Writer = (value: AttributeValue, indent: string) => string;

function plainText(value: AttributeValue, indent: string): string {
  const binary = (bytes: Uint8Array) => `{"$binary": "${encodeBase64(bytes)}"}`;
  const set = (members: readonly string[]) => `{"$set": ${group('[', members, ']', indent)}}`;
  switch (value.type) {
    case 'S':
    case 'BOOL':
      return JSON.stringify(value.value);
    case 'N':
      return value.value;
    case 'NULL':
      return 'null';
    case 'B':
      return binary(value.value);
    case 'SS':
      return set(value.value.map((one) => JSON.stringify(one)));
    case 'NS':
      return set(value.value);
    case 'BS':
      return set(value.value.map(binary));
    case 'L':
    case 'M': {
      const text = nestedText(value, indent, plainText);
      const isTagLike = value.type === 'M' && tagOf([...value.value.keys()]) !== undefined;
      return isTagLike ? `{"$map": ${text}}` : text;
    }
  }
}

function typedText(value: AttributeValue, indent: string): string {
  const quoted = (one: string | boolean | Uint8Array) =>
    JSON.stringify(typeof one === 'object' ? encodeBase64(one) : one);
  const tagged = (text: string) => `{"${value.type}": ${text}}`;
  switch (value.type) {
    case 'NULL':
      return tagged('true');
    case 'SS':
    case 'NS':
    case 'BS':
      return tagged(group('[', value.value.map(quoted), ']', indent));
    case 'L':
    case 'M':
      return tagged(nestedText(value, indent, typedText));
    default:
      return tagged(quoted(value.value));
  }
}

function nestedText(
  value: Extract<AttributeValue, { type: 'L' | 'M' }>,
  indent: string,
  write: Writer,
): string {
  const inner = `${indent}  `;
  if (value.type === 'M') return group('{', membersText(value.value, inner, write), '}', indent);
  const elements = value.value.map((one) => write(one, inner));
  return group('[', elements, ']', indent);
}

function membersText(map: Item, indent: string, write: Writer): string[] {
  return [...map].map(([name, value]) => `${JSON.stringify(name)}: ${write(value, indent)}`);
}

function group(open: string, parts: readonly string[], close: string, indent: string): string {
  const length = parts.reduce((sum, part) => sum + part.length + 2, 0);
  return length <= INLINE_LENGTH_MAX
    ? `${open}${parts.join(', ')}${close}`
    : block(open, parts, close, indent);
}

function block(open: string, parts: readonly string[], close: string, indent: string): string {
  return `${open}\n${indent}  ${parts.join(`,\n${indent}  `)}\n${indent}${close}`;
}

function tagOf(names: readonly string[]): string | undefined {
  return names.length === 1 ? TAGS.find((tag) => tag === names[0]) : undefined;
}

function isObject(value: unknown): value is Members {
  return isMembers(value) && !(value instanceof ExactNumber);
}

function untagged(value: unknown): Members {
  if (Array.isArray(value)) return { L: value.map(untagged) };
  if (!isObject(value)) return typedValue(value, '');
  const tag = tagOf(Object.keys(value));
  if (tag === undefined) return { M: mapMembers(value, untagged) };
  const content = value[tag];
  if (tag === '$binary') {
    if (typeof content === 'string') return { B: content };
    throw new SyntaxError('"$binary" takes a string in Base64.');
  }
  if (tag === '$map') {
    if (isObject(content)) return { M: mapMembers(content, untagged) };
    throw new SyntaxError('"$map" takes an object.');
  }
  const members = Array.isArray(content) ? content.map(untagged) : [];
  const type = ['S', 'N', 'B'].find((name) => members.every((one) => name in one));
  if (type && members.length > 0) return { [`${type}S`]: members.map((one) => one[type]) };
  throw new SyntaxError('"$set" takes a list of one or more strings, numbers or binary values.');
}

function parseJson(text: string): unknown {
  const whole = { text, at: 0, isComplete: true, need() {}, afterLine: () => text.length };
  const parser = new JsonParser(whole, MAX_ITEM_BYTES);
  try {
    const value = parser.value();
    if (parser.next() !== '') parser.fail('nothing more');
    if (parser.problem) throw new SyntaxError(`${parser.problem.replace(/^the /, 'The ')}.`);
    return value;
  } catch (error) {
    if (!(error instanceof SyntaxFault)) throw error;
    const lines = text.slice(0, error.at).split('\n');
    const place = `Line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}`;
    throw new SyntaxError(`${place}: ${error.reason.replace('of the file', 'of the text')}.`);
  }
}

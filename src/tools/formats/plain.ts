// Plain values of JavaScript become typed values in the JSON of the API. `place` is what a TypeError calls the value.
import { encodeBase64 } from '../../state/item/index.ts';
import { isMembers, type Members, mapMembers, membersOf, typeTagOf } from './members.ts';

const TYPE_NAMES: ReadonlySet<string> = new Set('S N B BOOL NULL L M SS NS BS'.split(' '));

export function isTypeName(name: string): boolean {
  return TYPE_NAMES.has(name);
}

/** Whether the value of a key is typed. A plain key is never an object, whereas any other plain attribute may look like `{ S: 'a' }`. */
export function isTypedValue(key: unknown): boolean {
  return isMembers(key) && !isNumberValue(key);
}

/** The name of the type, if the value looks like `{ S: … }`. */
export function typeNameOf(value: unknown): string | undefined {
  const [name, other] = Object.keys(membersOf(value));
  return name !== undefined && other === undefined && TYPE_NAMES.has(name) ? name : undefined;
}

/** A copy of a typed value, with its bytes in Base64 and its numbers as text. `name` is that of the member which has the value. */
export function inJson(value: unknown, name?: string): unknown {
  if (isBytes(value)) return base64Of(value);
  if (Array.isArray(value)) return value.map((one) => inJson(one, name));
  const isNumber = typeof value === 'number' || (isMembers(value) && isNumberValue(value));
  if (isNumber && (name === 'N' || name === 'NS')) return typedValue(value, name)['N'];
  return isMembers(value) ? mapMembers(value, inJson) : value;
}

/** Members that are undefined are left out, as in JSON. */
export function attributesOf(members: Members, place: string): Members {
  return mapMembers(members, (value, name) =>
    value === undefined ? undefined : typedValue(value, `${place}.${name}`),
  );
}

/** Converts as the DocumentClient of the AWS SDK does. */
export function typedValue(value: unknown, place: string): Members {
  if (value === null) return { NULL: true };
  if (typeof value === 'string') return { S: value };
  if (typeof value === 'boolean') return { BOOL: value };
  if (typeof value === 'bigint') return { N: String(value) };
  if (typeof value === 'number') {
    if (Math.abs(value) <= Number.MAX_SAFE_INTEGER) return { N: String(value) };
    const advice = Number.isFinite(value) ? 'may have lost digits: use a BigInt' : 'is no number';
    throw new TypeError(`${place}: ${value} ${advice}`);
  }
  if (isBytes(value)) return { B: base64Of(value) };
  if (Array.isArray(value)) {
    return { L: Array.from(value, (one, i) => typedValue(one, `${place}[${i}]`)) };
  }
  if (isMembers(value)) {
    return isNumberValue(value) ? value.toAttributeValue() : { M: attributesOf(value, place) };
  }
  const kind = typeTagOf(value);
  if (kind === 'Set') return typedSet(value as Set<unknown>, place);
  if (kind === 'Map') {
    return { M: attributesOf(Object.fromEntries(value as Map<string, unknown>), place) };
  }
  const advice = kind === 'Date' ? ': use a string or a number' : '';
  throw new TypeError(`${place}: DynamoDB has no type for ${kind}${advice}`);
}

function typedSet(set: ReadonlySet<unknown>, place: string): Members {
  const elements = [...set].map((one) => typedValue(one, place));
  if (elements.length === 0) throw new TypeError(`${place}: a set must not be empty`);
  const type = ['S', 'N', 'B'].find((name) => elements.every((one) => name in one));
  if (type) return { [`${type}S`]: elements.map((one) => one[type]) };
  throw new TypeError(`${place}: a set must have only strings, only numbers or only bytes`);
}

/** The SDK's `NumberValue`, which holds a number of any precision. */
function isNumberValue(value: Members): value is Members & { toAttributeValue(): Members } {
  return typeof value['toAttributeValue'] === 'function';
}

function isBytes(value: unknown): value is ArrayBufferView | ArrayBuffer {
  return ArrayBuffer.isView(value) || typeTagOf(value) === 'ArrayBuffer';
}

function base64Of(bytes: ArrayBufferView | ArrayBuffer): string {
  return encodeBase64(
    ArrayBuffer.isView(bytes)
      ? new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength)
      : new Uint8Array(bytes),
  );
}

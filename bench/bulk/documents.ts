/** Items as documents of MongoDB. */

import type { Key } from '../items/items.ts';
import type { Item, Value } from '../shapes.ts';

function plain(value: Value): unknown {
  if ('S' in value) return value.S;
  if ('N' in value) return Number(value.N);
  if ('B' in value) return Buffer.from(value.B, 'base64');
  if ('BOOL' in value) return value.BOOL;
  return 'L' in value ? value.L.map(plain) : fieldsOf(value.M);
}

function fieldsOf(item: Item): object {
  return Object.fromEntries(Object.entries(item).map(([name, value]) => [name, plain(value)]));
}

/** `_id` is the partition key followed by the sort key. */
export function documentOf(json: string): object {
  const { pk, sk, ...rest } = JSON.parse(json) as Item & Key;
  return { _id: `${pk.S}/${sk.S}`, ...fieldsOf(rest) };
}

// The JSON of other programs, which looks like typed JSON because the value of its key is an object.

import { quotedExcerpt } from '../../base/bytes/index.ts';
import { type Members, mapMembers, membersOf } from './members.ts';
import { isTypeName } from './plain.ts';

/**
 * An item whose key is an object, in the JSON of the API. Data Pipeline's spelling is converted. Throws a TypeError if the key has no
 * type.
 */
export function inTypedJson(item: Members, keyName: string): Members {
  const names = Object.keys(membersOf(item[keyName]));
  const [first = ''] = names;
  if (names.some(isTypeName)) return item;
  if (names.length === 1 && isTypeName(typeOfPipeline(first)))
    return mapMembers(item, fromPipeline);
  const key = `the key ${quotedExcerpt(keyName)}`;
  throw new TypeError(
    /^\$\w{1,20}$/.test(first)
      ? `${key} is a ${first} of MongoDB: export with mongoexport --type=csv, or unwrap the key with jq -c '.[${quotedExcerpt(keyName)}] |= .[]'`
      : `${key} is an object without a type: write a string, a number, or a typed value such as {"S": "a"}`,
  );
}

/** Data Pipeline names the types as the fields of the SDK for Java: `s`, `sS`, `bOOL` and `nULLValue`. */
function typeOfPipeline(name: string): string {
  return name.toUpperCase().replace(/^NULLVALUE$/, 'NULL');
}

function fromPipeline(value: unknown): unknown {
  const [entry, other] = Object.entries(membersOf(value));
  if (!entry || other) return value;
  const [type, content] = [typeOfPipeline(entry[0]), entry[1]];
  if (type === 'L' && Array.isArray(content)) return { L: content.map(fromPipeline) };
  if (type === 'M' && content === membersOf(content))
    return { M: mapMembers(membersOf(content), fromPipeline) };
  return isTypeName(type) ? { [type]: content } : value;
}

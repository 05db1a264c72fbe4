// The values of `--values`, which have one form in all commands.
import { InvalidArgumentError } from 'commander';
import { parseAttributeValue } from '../../state/item/index.ts';
import {
  exactJson,
  inJson,
  isTypedValue,
  type Members,
  mapMembers,
  typedValue,
  typeNameOf,
} from '../../tools/formats/portable.ts';

/** Parses the values for each `?` of a statement. */
export function valueList(text: string): Members[] {
  const values = jsonOf(text);
  if (!Array.isArray(values))
    throw new InvalidArgumentError('It must be a list, such as ["a", 7].');
  return values.map((value, i) => checked(value, `[${i}]`));
}

/** Parses the values for each `:name` of an expression. */
export function valueMap(text: string): Members {
  const values = jsonOf(text);
  if (!isTypedValue(values))
    throw new InvalidArgumentError('It must be an object, such as {":a": "a", ":n": 7}.');
  return mapMembers(values as Members, checked);
}

function jsonOf(text: string): unknown {
  try {
    JSON.parse(text);
    return exactJson(text);
  } catch {
    return undefined;
  }
}

function checked(value: unknown, place: string): Members {
  const typed = typedOf(value, place);
  const parsed = parseAttributeValue(typed);
  if (parsed.ok) return typed;
  throw new InvalidArgumentError(`${place}: ${parsed.problem.message}`);
}

/** At any depth, an object whose only member has the name of a type is a value of that type, as in the API. Any other JSON is itself. */
function typedOf(value: unknown, place: string): Members {
  const type = typeNameOf(value);
  const content = type === undefined ? value : (value as Members)[type];
  if ((type ?? 'L') === 'L' && Array.isArray(content))
    return { L: content.map((one) => typedOf(one, place)) };
  if ((type ?? 'M') === 'M' && isTypedValue(content))
    return { M: mapMembers(content as Members, (one) => typedOf(one, place)) };
  return type === undefined ? typedValue(value, place) : (inJson(value) as Members);
}

import type { Table } from '../../../state/controller/index.ts';
import {
  type AttributeValue,
  type Condition,
  equalValues,
  type Item,
} from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';
import { conjunctsOf } from '../expression/condition-paths.ts';
import { keyAttributes } from '../key-attributes.ts';
import { requireKeyType, valuesFor } from './key-values.ts';

export interface SplitWhere {
  /** The whole key of the table. */
  readonly key: Item;
  readonly conditions: readonly Condition[];
}

/**
 * Takes the key of one item out of a WHERE, and leaves the other conditions. Returns undefined if it
 * does not fix the whole key. Throws ValidationException for a value that no such key has.
 */
export function splitWhere(where: Condition | undefined, table: Table): SplitWhere | undefined {
  const attributes = keyAttributes(table);
  const key = new Map<string, AttributeValue>();
  const conditions = conjunctsOf(where).filter((condition) => {
    for (const { name } of attributes) {
      const [value, ...others] = valuesFor(name, condition) ?? [];
      if (value === undefined || others.length > 0) continue;
      const known = key.get(name);
      if (known && !equalValues(known, value)) {
        throw validationError(
          `Multiple conditions on same key ${name}. Only single item Update/Insert/Delete are supported`,
        );
      }
      key.set(name, value);
      return false;
    }
    return true;
  });
  if (key.size !== attributes.length) return undefined;
  for (const attribute of attributes) {
    requireKeyType(attribute, key.get(attribute.name) as AttributeValue);
  }
  return { key, conditions };
}

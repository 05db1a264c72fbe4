import { attributeValue } from '../decode/attributes.ts';
import { list, optional, required } from '../decode/collections.ts';
import { boolean, oneOf, printed, type Shape, string } from '../decode/shape.ts';
import { lengthAtLeast, lengthAtMost } from '../validate/violations.ts';

// Parameters of the operations that execute statements of PartiQL.

const STATEMENT_MAX = 8192;

export const onConditionFailure = optional(oneOf('ALL_OLD', 'NONE'));
export const statement = required(characters(STATEMENT_MAX));
export const statementValues = optional(list(attributeValue('older'), { min: 1 }));
export const consistentRead = optional(boolean());

/** A text of 1 to `max` characters. An emoji is one of them. */
export function characters(max: number): Shape<string> {
  const shape: Shape<string> = {
    ...string(),
    check(value, path, violations) {
      if (value === '') violations.add('', path, lengthAtLeast(1));
      if (value.length > max && [...value].length > max) {
        violations.add(printed(shape, value), path, lengthAtMost(max));
      }
    },
  };
  return shape;
}

import { byteLengthUtf8 } from '../../../base/bytes/index.ts';
import { MAX_ATTRIBUTE_NAME_BYTES } from '../../../state/item/index.ts';
import { invalidValue } from '../errors.ts';

/**
 * The name of an attribute in one of the older parameters, which take it as it is. Throws ValidationException if no
 * attribute can have it.
 */
export function attributeName(name: string): string {
  const problem =
    name === ''
      ? 'Attribute name must not be empty'
      : byteLengthUtf8(name) > MAX_ATTRIBUTE_NAME_BYTES
        ? `Attribute name is too large, must be less than ${MAX_ATTRIBUTE_NAME_BYTES + 1} bytes`
        : undefined;
  if (problem === undefined) return name;
  throw invalidValue(problem);
}

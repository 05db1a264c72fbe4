import { MAX_KEY_NAME_BYTES } from '../../../state/item/index.ts';
import { list, required, structure } from '../decode/collections.ts';
import { oneOf, string } from '../decode/shape.ts';
import { invalidValue, validationError } from '../errors.ts';

export const attributeName = string({ min: 1, max: MAX_KEY_NAME_BYTES });

export const keySchemaElement = structure('KeySchemaElement', {
  AttributeName: required(attributeName),
  KeyType: required(oneOf('HASH', 'RANGE')),
});

/** The KeySchema of a table or an index. */
export const keySchema = list(keySchemaElement, { min: 1, max: 2 });

export const attributeDefinitions = list(
  structure('AttributeDefinition', {
    AttributeName: required(attributeName),
    AttributeType: required(oneOf('B', 'N', 'S')),
  }),
);

/** Throws ValidationException if an attribute is defined twice. */
export function refuseDuplicateDefinitions(
  definitions: readonly { readonly AttributeName: string }[],
): void {
  const unseen = new Set(definitions.map((one) => one.AttributeName));
  const repeated = definitions.find((one) => !unseen.delete(one.AttributeName));
  if (repeated) throw validationError(`Attribute Name is duplicated: ${repeated.AttributeName}`);
}

export const FIRST_NOT_HASH =
  'Invalid KeySchema: The first KeySchemaElement is not a HASH key type';
export const SECOND_NOT_RANGE =
  'Invalid KeySchema: The second KeySchemaElement is not a RANGE key type';
export const SAME_KEY_NAMES =
  'Both the Hash Key and the Range Key element in the KeySchema have the same name';

/** Throws ValidationException if the AttributeDefinitions lack one of the keys. */
export function requireDefined(keys: readonly string[], types: ReadonlyMap<string, unknown>): void {
  if (keys.every((key) => types.has(key))) return;
  throw invalidValue(
    'Some index key attributes are not defined in AttributeDefinitions. ' +
      `Keys: [${keys.join(', ')}], AttributeDefinitions: [${[...types.keys()].join(', ')}]`,
  );
}

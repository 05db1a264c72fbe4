import { TAGS_MAX, type Tag } from '../../../state/controller/index.ts';
import type { Call } from '../call.ts';
import { list, required, structure } from '../decode/collections.ts';
import { type Decoded, string } from '../decode/shape.ts';
import { invalidValue, validationError } from '../errors.ts';
import { tableNameOf, tableOfArn } from './resource.ts';
import { failureError } from './table.ts';

/** The response to a change of tags has no body. */
export const TAGS_CHANGED = new Uint8Array(0);

export const tagKey = string({ min: 1, max: 128 });

export const tagList = list(
  structure('Tag', { Key: required(tagKey), Value: required(string({ max: 256 })) }),
);

const TOO_MANY = 'Number of Tags exceed the current limit for the provided ResourceArn';
const TAG_TEXT = /^[\p{L}\p{N}\p{Z}_.:/=+@-]*$/u;

/** The tags of a request. Throws ValidationException if they are too many, a key is there twice or is reserved, or a tag has characters that AWS does not allow. */
export function planTags(tags: Decoded<typeof tagList>): readonly Tag[] {
  const keys = new Set<string>();
  for (const { Key: key, Value: value } of tags) {
    if (!TAG_TEXT.test(key) || !TAG_TEXT.test(value)) {
      throw invalidValue(
        `The tag ${key} has invalid characters: letters, digits, spaces and _ . : / = + - @ are allowed`,
      );
    }
    if (keys.has(key))
      throw validationError(`Duplicate Tag Keys provided as input: Duplicate Tag Key found ${key}`);
    if (key.startsWith('aws:')) {
      throw validationError(`Tag Key cannot be prefixed with aws:, Key: ${key}`);
    }
    keys.add(key);
  }
  if (keys.size > TAGS_MAX) throw validationError(TOO_MANY);
  return tags.map(({ Key: key, Value: value }) => ({ key, value }));
}

/** Changes the tags of the table that an ARN names. The response has no body. */
export async function changeTags(
  call: Call,
  arn: string,
  set: readonly Tag[],
  remove: readonly string[],
): Promise<Uint8Array> {
  tableNameOf(call, arn);
  if (set.length + remove.length === 0) {
    const what = call.operation === 'TagResource' ? 'Tag' : 'Tag Key';
    throw validationError(`Atleast one ${what} needs to be provided as Input.`);
  }
  const tagKeys = [...set.map(({ key }) => key), ...remove];
  const table = await tableOfArn(call, arn, { requestTags: set, tagKeys });
  const outcome = await call.database.catalogue.tagTable(table, set, remove, call);
  switch (outcome.kind) {
    case 'done':
      return TAGS_CHANGED;
    case 'refused':
      throw validationError(TOO_MANY);
    default:
      throw failureError(outcome, 'write');
  }
}

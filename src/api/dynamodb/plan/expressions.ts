import type { AttributeValue, Parsed } from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';
import { type MessageStyle, Placeholders } from '../expression/placeholders.ts';
import type { ExpressionKind } from '../expression/reader.ts';

export interface PlaceholderParameters {
  readonly ExpressionAttributeNames: ReadonlyMap<string, string> | undefined;
  readonly ExpressionAttributeValues?: ReadonlyMap<string, Parsed<AttributeValue>> | undefined;
}

type Parameters = Readonly<Record<string, unknown>> & PlaceholderParameters;

/**
 * Checks the parameters of a request together. Older ones (`legacy`) may not be combined with expressions, and placeholders require
 * expressions. Throws ValidationException.
 */
export function checkParameters(
  input: Parameters,
  expressions: readonly ExpressionKind[],
  legacy: readonly string[],
): void {
  const { ExpressionAttributeNames: names, ExpressionAttributeValues: values } = input;
  const given = expressions.filter((name) => input[name] !== undefined);
  if (given.length > 0) {
    const older = legacy.filter((name) => input[name] !== undefined);
    if (older.length > 0) throw mixedParametersError(older, given);
  } else if (names !== undefined) {
    throw validationError('ExpressionAttributeNames can only be specified when using expressions');
  }
  if (values !== undefined && given.every((name) => name === 'ProjectionExpression')) {
    throw validationError('ExpressionAttributeValues can only be specified when using expressions');
  }
}

function mixedParametersError(older: readonly string[], given: readonly string[]): Error {
  return validationError(
    'Can not use both expression and non-expression parameters in the same request: ' +
      `Non-expression parameters: {${older.join(', ')}} Expression parameters: {${given.join(', ')}}`,
  );
}

const NO_PLACEHOLDERS = new Placeholders(undefined, undefined);

/** The placeholders of a request. Throws ValidationException. */
export function placeholdersOf(
  input: PlaceholderParameters,
  messageStyle?: MessageStyle,
): Placeholders {
  const { ExpressionAttributeNames: names, ExpressionAttributeValues: values } = input;
  return names || values || messageStyle
    ? new Placeholders(names, values, messageStyle)
    : NO_PLACEHOLDERS;
}

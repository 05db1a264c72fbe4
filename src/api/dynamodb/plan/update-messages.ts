import type { Update, UpdateAction } from '../../../state/item/index.ts';

const INDEX_VALUE =
  /^(.*) A value specified for a secondary index key is not supported\. (.*) IndexName: .*$/s;
const INDEX_TYPE = /: Type mismatch for Index Key (.*) Expected: \w+ Actual: \w+ IndexName: /s;

/** The message of an impossible update in the words that DynamoDB has for update expressions. */
export function wordedForExpression(message: string, actions: Update): string {
  const attempt = 'The update expression attempted to update';
  const key = INDEX_TYPE.exec(message)?.[1];
  if (key !== undefined && !actions.some((action) => isGiven(action, key))) {
    return `${attempt} the secondary index key to unsupported type`;
  }
  const value = 'a secondary index key to a value that is not supported.';
  return message.replace(INDEX_VALUE, `$1 ${attempt} ${value} $2`);
}

/** Whether the action writes a value of the request to the attribute, and not one that depends on the item. */
function isGiven(action: UpdateAction, name: string): boolean {
  const { kind, path } = action;
  if (path[0] !== name || path.length > 1) return false;
  return kind === 'set' ? action.value.kind === 'value' : kind !== 'remove';
}

import { byteLengthUtf8 } from '../../../base/bytes/index.ts';
import {
  MAX_ITEM_BYTES,
  type SetValue,
  sizeOfValue,
  type Update,
} from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';

/**
 * Refuses an UpdateItem whose SET clauses could write too much. Their names and all values from the
 * request count, whether they are used or not, and the item is not read. The resulting item is
 * measured when the update is applied. Throws ValidationException.
 */
export function checkUpdateSize(update: Update): void {
  let size = 0;
  for (const action of update) {
    if (action.kind === 'set') size += byteLengthUtf8(action.path[0]) + givenBytes(action.value);
  }
  if (size > MAX_ITEM_BYTES) {
    throw validationError('Item size to update has exceeded the maximum allowed size');
  }
}

/** The size of the values from the request in an operand. */
function givenBytes(operand: SetValue): number {
  switch (operand.kind) {
    case 'value':
      return sizeOfValue(operand.value);
    case 'if_not_exists':
      return givenBytes(operand.otherwise);
    case 'list_append':
      return givenBytes(operand.first) + givenBytes(operand.second);
    case 'plus':
    case 'minus':
      return givenBytes(operand.left) + givenBytes(operand.right);
    case 'path':
    case 'size':
      return 0;
  }
}

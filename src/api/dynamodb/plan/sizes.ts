import { byteLengthUtf8 } from '../../../base/bytes/index.ts';
import {
  type AttributeValue,
  countZeros,
  isTooLarge,
  MAX_ITEM_BYTES,
  type SetValue,
  type StoredItem,
  sizeOfValue,
  type Update,
} from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';

/** Throws ValidationException. */
export function refuseLargeItem(item: StoredItem): void {
  if (isTooLarge(item)) throw validationError('Item size has exceeded the maximum allowed size');
}

/**
 * Refuses an update whose SET and ADD clauses could write too much. Their names and all values from the
 * request count, whether they are used or not, and the item is not read. The resulting item is
 * measured when the update is applied. Throws ValidationException.
 */
export function checkUpdateSize(update: Update): void {
  if (givenBytes(update, sizeOfValue) <= MAX_ITEM_BYTES) return;
  const size = givenBytes(update, (value) => sizeOfValue(value) - countZeros(value));
  if (size > MAX_ITEM_BYTES) {
    throw validationError('Item size to update has exceeded the maximum allowed size');
  }
}

type Measure = (value: AttributeValue) => number;

function givenBytes(update: Update, measure: Measure): number {
  let size = 0;
  for (const action of update) {
    if (action.kind !== 'set' && action.kind !== 'add') continue;
    for (const step of action.path) if (typeof step === 'string') size += byteLengthUtf8(step);
    size += action.kind === 'set' ? operandBytes(action.value, measure) : measure(action.value);
  }
  return size;
}

/** The size of the values from the request in an operand. */
function operandBytes(operand: SetValue, measure: Measure): number {
  switch (operand.kind) {
    case 'value':
      return measure(operand.value);
    case 'if_not_exists':
      return operandBytes(operand.otherwise, measure);
    case 'list_append':
      return operandBytes(operand.first, measure) + operandBytes(operand.second, measure);
    case 'plus':
    case 'minus':
      return operandBytes(operand.left, measure) + operandBytes(operand.right, measure);
    case 'path':
    case 'size':
      return 0;
  }
}

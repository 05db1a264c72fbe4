import type { CancellationReason } from '../../../cluster/router/index.ts';
import { JsonBody } from '../encode/body.ts';
import { memberError } from '../encode/member-error.ts';
import {
  ApiError,
  CancellationError,
  orApiError,
  shortErrorName,
  validationError,
} from '../errors.ts';
import { conditionFailed } from '../plan/write.ts';

const NONE = new JsonBody().member('Code', 'None').finish();

/** The TransactionCanceledException with these errors at the positions of their actions. */
export function cancellation(errors: readonly (ApiError | undefined)[]): ApiError {
  const codes = errors.map((error) => (error ? shortErrorName(error.name) : 'None'));
  return new CancellationError(
    `Transaction cancelled, please refer cancellation reasons for specific reasons [${codes.join(', ')}]`,
    errors.map((error) => (error ? memberError(error) : NONE)),
  );
}

/** The error that the action would have got by itself. */
export function errorFor(reason: CancellationReason): ApiError {
  switch (reason.kind) {
    case 'condition-failed':
      return conditionFailed(reason.item);
    case 'invalid':
      return validationError(reason.message);
    case 'conflict':
      return new ApiError('TransactionConflictException', 'Transaction is ongoing for the item');
  }
}

/** An empty key is the one misfit for which DynamoDB refuses the whole request. */
const EMPTY_KEY = /cannot contain an empty (string|binary) value/;

/** Runs a check of an action's keys against its table. Returns the error if it cancels the transaction, and throws it otherwise. */
export function orKeyError<T>(check: () => T): T | ApiError {
  const checked = orApiError(check);
  if (checked instanceof ApiError && EMPTY_KEY.test(checked.message)) throw checked;
  return checked;
}

import { toHex, utf8Text } from '../../base/bytes/index.ts';
import { invariant } from '../../base/invariant/index.ts';
import { asStep, type Origin, UNAVAILABLE, withReceiptNote } from '../../cluster/router/index.ts';
import type { CallReceipt, Table } from '../../state/controller/index.ts';
import type { Call } from './call.ts';
import { ApiError, ERRORS } from './errors.ts';
import { attemptNumber, attemptOf } from './plan/retry-token.ts';
import { failureError } from './plan/table.ts';
import { TableAttempt } from './table-attempt.ts';

// Lets an operation on tables take effect once (S10), and keeps its late attempts from taking effect (S8). Such an operation passes its call
// to whatever it changes. The controller keeps a receipt with the change, and gives it to every other attempt instead of making a change.

/** Must be called while the call has its body. */
export function tableCallOf(call: Call): TableAttempt | undefined {
  const token = call.calls && attemptOf(call)?.token;
  return token && new TableAttempt(toHex(token), attemptNumber(call.attempt));
}

/** An operation on tables ends with its client only before its first command has taken effect. It is not left half done (S11). */
export function untilApplied(hasLeft: Origin['hasLeft']): Pick<Origin, 'hasLeft' | 'onApplied'> {
  let isApplied = false;
  return {
    hasLeft: hasLeft && (() => !isApplied && hasLeft()),
    onApplied: () => {
      isApplied = true;
    },
  };
}

/**
 * Holds back the response of a retry until the controller refuses the other attempts. If another attempt has taken effect, its response
 * replaces the outcome of this one, which may well be an error such as that the table is gone.
 */
export async function fenceOtherAttempts(
  { calls, tableCall }: Call,
  answer: Promise<Uint8Array>,
): Promise<Uint8Array> {
  if (!calls || !tableCall) return answer;
  const outcome = await answer.then(
    () => 'succeeded',
    (error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      return isFinal(error) ? 'failed' : 'open';
    },
  );
  const endsCall = tableCall.attempt > 1 && (outcome !== 'open' || tableCall.isRepeated);
  if (endsCall && !(await calls.finish(tableCall, outcome === 'succeeded')))
    throw failureError(UNAVAILABLE, 'write');
  return tableCall.replayed() ?? answer;
}

/** Rejects with an ApiError unless the attempt may change something outside of the cluster. */
export async function refuseIfLate(call: Call): Promise<void> {
  if (call.calls && !(await call.calls.mayProceed(asStep(call))))
    throw failureError(UNAVAILABLE, 'write');
}

/**
 * Has the controller keep the response of a change outside of the cluster, as the note of a receipt. If that fails, a retry gets the error
 * of a repeated change.
 */
export async function keepResponse(call: Call, response: Uint8Array): Promise<void> {
  await call.calls?.mayProceed(withReceiptNote(call, utf8Text(response)));
}

export function tableIn({ table }: CallReceipt): Table {
  invariant(table !== undefined, 'the receipt of a change of a table has no table');
  return table;
}

/** A caller without rights must not fill the controller's memory. */
function isFinal({ name }: ApiError): boolean {
  return !ERRORS[name].retryable && name !== 'AccessDeniedException';
}

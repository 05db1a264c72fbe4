import { mix128, state128, utf8 } from '../../../base/bytes/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import { type ClientAttempt, tokenOf } from '../../../cluster/router/index.ts';
import type { Call } from '../call.ts';

/**
 * SDKs send a UUID, and the one for PHP sends 32 hex digits. Any other text names no request, since
 * a client may write the same one into every request.
 */
const ID = /^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{32})$/i;

const FIRST = /^0\/|(^|; ?)attempt=1(;|$)/;
const NUMBERED = /^(\d{1,9})\/|(?:^|; ?)attempt=(\d{1,9})(?:;|$)/;

/**
 * Names a write for all the times that an SDK sends it (S1). The token is a hash of the
 * invocation's id, the operation and the body, so that an id which is used for another request
 * gives another token. It is undefined if there is no id. Must be called before the operation has
 * returned its promise, since the body is gone afterwards.
 */
export function attemptOf(call: Call): ClientAttempt | undefined {
  const { invocationId, attempt, operation, body } = call;
  if (invocationId === undefined || !ID.test(invocationId)) return undefined;
  if (body.length === 0)
    throw new InvariantError(`the body of a ${operation} is needed after its release`);
  const state = state128();
  mix128(state, utf8(invocationId));
  mix128(state, utf8(operation));
  mix128(state, body);
  const token = tokenOf(state);
  const isFirst = attempt !== undefined && FIRST.test(attempt);
  if (!isFirst && call.calls?.isSupported && attemptNumber(attempt) > 1)
    return { token, isFirst, isRetry: true };
  return isFirst && call.caller
    ? { token, isFirst: false, isFirstOrReplay: true }
    : { token, isFirst };
}

/** Whether an attempt may depend on the remembered response of an earlier one (S1). */
export function mayBeRetry({
  invocationId,
  attempt,
}: Partial<Pick<Call, 'invocationId' | 'attempt'>>): boolean {
  return invocationId !== undefined && !FIRST.test(attempt ?? '');
}

/** The number of an attempt, from 1 on. It is 1 if the client does not say. */
export function attemptNumber(header: string | undefined): number {
  const [, earlier, own] = NUMBERED.exec(header ?? '') ?? [];
  return earlier === undefined ? Number(own ?? 1) : Number(earlier) + 1;
}

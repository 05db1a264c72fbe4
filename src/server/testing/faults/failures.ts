import {
  cancellation,
  errorFor,
  errorResponse,
  ITERATOR_EXPIRED,
} from '../../../api/dynamodb/index.ts';
import { failure, type Outcome, type SeenRequest } from '../seen-request.ts';
import { COMMON, type FaultKind, HOW_OFTEN, SINGLE_WRITES, TRANSACTIONS } from './fault-kind.ts';

/** A fault that takes the place of the response, before or after the request has taken effect. */
function lostResponseFault(outcome: (request: SeenRequest) => Outcome): FaultKind {
  return {
    members: [...COMMON, 'when'],
    begin:
      ({ when }) =>
      async ({ request, strikes, next }) => {
        if (!strikes()) return next(request);
        if (when === 'after') await next(request.separate());
        return outcome(request);
      },
  };
}

export const serverError = lostResponseFault((request) =>
  failure(request, 'InternalServerError', 'Internal server error'),
);

export const disconnect = lostResponseFault(() => 'disconnect');

export const latency: FaultKind = {
  members: [...COMMON, 'when', 'ms'],
  needs: ['ms'],
  begin:
    ({ when, ms = 0 }, { pause }) =>
    async ({ request, strikes, next }) => {
      if (!strikes()) return next(request);
      // The client may give up and try again meanwhile.
      if (when !== 'after') return pause(ms).then(() => next(request.separate()));
      const outcome = await next(request.separate());
      await pause(ms);
      return outcome;
    },
};

export const conflict: FaultKind = {
  members: ['operation', 'table', 'key', ...HOW_OFTEN],
  operations: [...SINGLE_WRITES, ...TRANSACTIONS],
  begin:
    () =>
    ({ request, targets, chosen, strikes, next }) => {
      if (!strikes()) return next(request);
      const error = errorFor({ kind: 'conflict' });
      const errors = targets.map((target) => (target === chosen[0] ? error : undefined));
      const isSingle = SINGLE_WRITES.includes(request.operation);
      return errorResponse(isSingle ? error : cancellation(errors), request.operation);
    },
};

export const expiredIterator: FaultKind = {
  members: ['table', ...HOW_OFTEN],
  operations: ['GetRecords'],
  begin:
    () =>
    ({ request, strikes, next }) =>
      strikes() ? iteratorExpired(request) : next(request),
};

export function iteratorExpired(request: SeenRequest): Outcome {
  return failure(request, 'ExpiredIteratorException', ITERATOR_EXPIRED);
}

import { failure, outputOf } from '../seen-request.ts';
import type { FaultKind } from './fault-kind.ts';

const TIME_TO_LIVE_INTERVAL_MS = 3_600_000;

/** DynamoDB allows one change of a table's time to live in an hour. Flotilla has no reason for that limit, so only this rule enforces it. */
export const awsValidation: FaultKind = {
  members: ['operation', 'table'],
  operations: ['CreateTable', 'UpdateTimeToLive'],
  begin(_, { now }) {
    /** For each table, when its time to live may be changed again. */
    const changeableAt = new Map<string | undefined, number>();
    return async ({ request, chosen: [{ table }], count, next }) => {
      const isCreation = request.operation === 'CreateTable';
      if (!isCreation && now() < (changeableAt.get(table) ?? 0)) {
        count();
        const message = 'Time to live has been modified multiple times within a fixed interval';
        return failure(request, 'ValidationException', message);
      }
      const outcome = await next(request);
      if (outputOf(outcome))
        changeableAt.set(table, isCreation ? 0 : now() + TIME_TO_LIVE_INTERVAL_MS);
      return outcome;
    };
  },
};

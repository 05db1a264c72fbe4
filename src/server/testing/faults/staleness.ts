import { nameOfKey } from '../key-schemas.ts';
import { ask, outputOf, success } from '../seen-request.ts';
import { type FaultKind, HOW_OFTEN, isWrite, SINGLE_WRITES, WRITES } from './fault-kind.ts';

/** DynamoDB is usually consistent after a second. */
const STALE_MS = 1_000;
/** After that time the indexes of a table are not held again for so long, so that they catch up even if the writes go on. */
const CATCH_UP_MS = 250;
const INDEX_READS = ['Query', 'Scan', 'SearchVectors', 'ExecuteStatement'];

/** The indexes get no changes until the rule is removed. Each read of one counts as a hit. */
export const indexLag: FaultKind = {
  members: ['table', 'index'],
  operations: INDEX_READS,
  async begin({ table, index }, { hold }) {
    await hold({ table, index });
    return ({ request, chosen, count, next }) => {
      if (chosen[0].index !== undefined) count();
      return next(request);
    };
  },
};

interface Lag {
  readonly held: Promise<{ release(): Promise<void> }>;
  /** The number of reads that are still to miss the write. Below zero, the indexes are released. */
  reads: number;
}

/** After a write, the next one or two reads of the table's indexes miss it, if they come within a second. */
export const staleIndex: FaultKind = {
  members: ['table'],
  operations: [...WRITES, ...INDEX_READS],
  begin(_, { hold, elapse }) {
    const lags = new Map<string, Lag>();
    const end = async (table: string, lag: Lag, restMs: number) => {
      lag.reads = -1;
      await (await lag.held).release();
      if (restMs > 0) await elapse(restMs);
      if (lags.get(table) === lag) lags.delete(table);
    };
    return async ({ request, chosen, count, random, next }) => {
      for (const { table = '', index } of chosen) {
        let lag = lags.get(table);
        if (isWrite(request)) {
          if (!lag) {
            const begun = { held: hold({ table }), reads: 1 + Math.floor(2 * random()) };
            lags.set(table, begun);
            void elapse(STALE_MS).then(() => end(table, begun, CATCH_UP_MS));
            lag = begun;
          }
          await lag.held;
        } else if (lag && index !== undefined) {
          if (lag.reads-- > 0) count();
          else await end(table, lag, 0);
        }
      }
      return next(request);
    };
  },
};

/** The first eventually consistent GetItem after a write returns the item from before it, if it comes within a second. */
export const staleRead: FaultKind = {
  members: ['table', 'key', ...HOW_OFTEN],
  operations: [...SINGLE_WRITES, 'GetItem', 'DeleteTable'],
  begin(_, { schemas, now }) {
    /** The oldest first. */
    const earlier = new Map<
      string,
      { readonly table: unknown; readonly Item: unknown; readonly until: number }
    >();
    return async ({ request, chosen: [target], strikes, next, serve }) => {
      for (const [name, { until }] of earlier) {
        if (until > now()) break;
        earlier.delete(name);
      }
      if (request.operation === 'DeleteTable') {
        for (const [name, { table }] of earlier) if (table === target.table) earlier.delete(name);
        return next(request);
      }
      const { TableName, ConsistentRead, ProjectionExpression, AttributesToGet } = request.input;
      const Key = await schemas.keyOf(target, serve);
      const name = nameOfKey(target.table, Key);
      if (isWrite(request)) {
        const before = await ask(serve, 'GetItem', { TableName, Key, ConsistentRead: true });
        const outcome = await next(request);
        if (!before || !outputOf(outcome)) return outcome;
        earlier.delete(name);
        earlier.set(name, { table: target.table, Item: before['Item'], until: now() + STALE_MS });
        return outcome;
      }
      const outcome = await next(request);
      const [output, old] = [outputOf(outcome), earlier.get(name)];
      if (!output || !old || ConsistentRead || ProjectionExpression || AttributesToGet)
        return outcome;
      earlier.delete(name);
      return strikes() ? success(request, { ...output, Item: old.Item }) : outcome;
    };
  },
};

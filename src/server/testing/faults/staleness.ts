import type { EarlierItem } from '../../../api/dynamodb/index.ts';
import { canonicalKeyText } from '../key-schemas.ts';
import { ask, asObject, type Item, outputOf } from '../seen-request.ts';
import { isEqual, type Target } from '../targets.ts';
import { type FaultKind, HOW_OFTEN, isWrite, type Stage, WRITES } from './fault-kind.ts';

/** DynamoDB is usually consistent after a second. */
const STALE_MS = 1_000;
/** After that time the indexes of a table are not held again for this long, so that they catch up even if the writes continue. */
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

/** DynamoDB deletes expired items "within a few days". */
const EXPIRY_DELAY_MS = 2 * 86_400_000;

/** Expired items stay in their table, where every request sees them. No request is changed, so that the rule counts no hits. */
export const lateExpiry: FaultKind = {
  members: ['table', 'ms'],
  operations: [],
  begin({ table, ms = EXPIRY_DELAY_MS }, { delayExpiry }) {
    delayExpiry({ table, ms });
    return ({ request, next }) => next(request);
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

const TABLE_READS = ['GetItem', 'BatchGetItem', 'Query', 'Scan'];

interface Overwritten extends EarlierItem {
  readonly key: Item;
  readonly until: number;
}

/** The first eventually consistent read of an item after a write sees it as it was before, if it comes within a second. */
export const staleRead: FaultKind = {
  members: ['table', 'key', ...HOW_OFTEN],
  operations: [...WRITES, ...TABLE_READS, 'DeleteTable'],
  begin(_, { schemas, now }) {
    /** By the names of their keys, the oldest first. */
    const earlier = new Map<string, Overwritten>();

    const write: Stage = async ({ request, chosen, next, serve }) => {
      const reads = chosen.map(async (target) => {
        const { table = '' } = target;
        const key = await schemas.keyOf(target, serve);
        const found =
          key &&
          (await ask(serve, 'GetItem', { TableName: table, Key: key, ConsistentRead: true }));
        return key && found ? [{ table, key, item: found['Item'] }] : [];
      });
      const before = (await Promise.all(reads)).flat();
      const outcome = await next(request);
      for (const old of outputOf(outcome) ? before : []) {
        const name = canonicalKeyText(old.table, old.key);
        earlier.delete(name);
        earlier.set(name, { ...old, until: now() + STALE_MS });
      }
      return outcome;
    };

    const read: Stage = async ({ request, chosen, strikes, next, serve }) => {
      if (request.input['ConsistentRead']) return next(request);
      const candidates = [...earlier.values()].filter((old) =>
        chosen.some((one) => mayRead(one, old)),
      );
      if (candidates.length === 0) return next(request);
      // Only the node knows which items the read reaches, and a hit counts only if it reaches one.
      const { reads } = await serve(request.separate().probed(candidates).raw);
      const used = candidates.filter((_, i) => reads?.used.has(i));
      for (const { table, key } of used) earlier.delete(canonicalKeyText(table, key));
      if (used.length === 0 || !strikes()) return next(request);
      return next(request.probed([...(request.raw.earlier ?? []), ...used]));
    };

    return (passage) => {
      const { request, chosen, next } = passage;
      for (const [name, { until }] of earlier) {
        if (until > now()) break;
        earlier.delete(name);
      }
      if (isWrite(request)) return write(passage);
      if (request.operation === 'ExecuteTransaction') return next(request);
      if (request.operation !== 'DeleteTable') return read(passage);
      for (const [name, { table }] of earlier) if (table === chosen[0].table) earlier.delete(name);
      return next(request);
    };
  },
};

/** False if the read is of another table, or fixes another value of a key attribute. */
function mayRead({ table, key, item }: Target, old: Overwritten): boolean {
  const fixed = key ?? item ?? {};
  return (
    table === old.table &&
    Object.entries(old.key).every(
      ([name, value]) => !Object.hasOwn(fixed, name) || isEqual(value, asObject(fixed[name])),
    )
  );
}

import { Semaphore } from '../../base/budgets/index.ts';
import { defaultNotice } from '../../base/options/index.ts';
import type { TriggerOptions } from '../../public-types.ts';
import { compileFilters } from './filters.ts';

/** The time after which a call of the handler has failed. */
export const TIMEOUT_MS = { fallback: 60_000, max: 86_400_000 };

/** The options of a trigger, checked and with their defaults. */
export type Settings = ReturnType<typeof checkedSettings>;

/** Throws a TypeError or a RangeError that names the option. */
export function checkedSettings(options: Omit<TriggerOptions, 'endpoint'>) {
  const { table, name, checkpointTable = 'flotilla-triggers', from = 'oldest' } = options;
  const { filters = [], bisect = false, onFailure } = options;
  const { notice = defaultNotice } = options;
  if (typeof table !== 'string') throw new TypeError('table must be the name of a table');
  if (typeof options.handler !== 'function') throw new TypeError('handler must be a function');
  if (name !== undefined && !(typeof name === 'string' && name.length > 0 && name.length <= 255))
    throw new TypeError('name must have 1 to 255 characters');
  // Each checkpoint would make a record, and each record a checkpoint.
  if (name !== undefined && checkpointTable === table)
    throw new TypeError(
      'the checkpoints must be in another table than the one whose stream is read',
    );
  if (from !== 'oldest' && from !== 'latest' && !Number.isFinite(from?.getTime?.()))
    throw new TypeError("from must be 'oldest', 'latest' or a Date");
  if (!Array.isArray(filters)) throw new TypeError('filters must be a list of patterns');
  const integer = (option: NumberOption, min: number, max: number, fallback: number) => {
    const value = options[option] ?? fallback;
    if (value === fallback || (Number.isInteger(value) && value >= min && value <= max))
      return value;
    throw new RangeError(`${option} must be a whole number from ${min} to ${max}, not ${value}`);
  };
  return {
    table,
    name,
    checkpointTable,
    from,
    handler: options.handler,
    matches: compileFilters(filters),
    batchSize: integer('batchSize', 1, 10_000, 100),
    batchWindowMs: integer('batchWindowMs', 0, 300_000, 0),
    timeoutMs: integer('timeoutMs', 1, TIMEOUT_MS.max, TIMEOUT_MS.fallback),
    maxRetries: integer('maxRetries', 0, 10_000, Number.POSITIVE_INFINITY),
    maxRecordAgeMs: integer('maxRecordAgeMs', 1_000, 7 * 86_400_000, Number.POSITIVE_INFINITY),
    /** The turns of the handler's calls, for all shards. */
    calls: new Semaphore(integer('concurrency', 1, 10_000, Number.POSITIVE_INFINITY)),
    /** The promises of the handler that have not settled, even after their timeouts. Only a trigger that can be reset keeps them. */
    running: undefined as Set<Promise<unknown>> | undefined,
    bisect,
    onFailure,
    notice,
  };
}

type NumberOption =
  'concurrency' | 'batchSize' | 'batchWindowMs' | 'timeoutMs' | 'maxRetries' | 'maxRecordAgeMs';

import type { TriggerOptions } from '../../public-types.ts';
import { type Members, membersOf, objectsOf } from '../formats/index.ts';
import { errorAt, isMisspelled, unknown } from '../tables/index.ts';
import { compileFilters } from '../triggers/index.ts';
import type { Properties } from './properties.ts';

const SETTINGS =
  `StartingPosition MaximumRetryAttempts MaximumRecordAgeInSeconds FunctionResponseTypes FilterCriteria BatchSize MaximumBatchingWindowInSeconds BisectBatchOnFunctionError Enabled DestinationConfig`.split(
    ' ',
  );

/** An event source mapping of Lambda: how the records of a table's stream reach a function. */
export interface Mapping {
  /** Unique in the template. The checkpoints belong to it and to the table. */
  readonly id: string;
  readonly options: Omit<TriggerOptions, 'endpoint' | 'handler'>;
  /** Without this, Lambda takes a result with `batchItemFailures` for a success. */
  readonly reportsFailures: boolean;
}

/** Throws if a setting is misspelled, and would therefore be ignored. */
export function checkMapping(settings: Members, path: readonly string[], known = SETTINGS): void {
  const name = Object.keys(settings).find((one) => isMisspelled(one, known));
  if (name !== undefined) throw unknown(name, known, [...path, name], 'setting of a trigger');
}

/** Reads the properties that `AWS::Lambda::EventSourceMapping` and SAM's event `DynamoDB` have in common. */
export function mappingOf(id: string, table: string, properties: Properties): Mapping {
  const position = properties.text('StartingPosition') ?? 'TRIM_HORIZON';
  if (position !== 'TRIM_HORIZON' && position !== 'LATEST')
    throw new Error(`StartingPosition must be TRIM_HORIZON or LATEST, not ${position}`);
  const maxRetries = properties.limit('MaximumRetryAttempts', 0, 10_000);
  const age = properties.limit('MaximumRecordAgeInSeconds', 60, 604_800);
  const types = [properties.value('FunctionResponseTypes')].flat();
  return {
    id,
    options: {
      table,
      from: position === 'LATEST' ? 'latest' : 'oldest',
      filters: filtersOf(properties.value('FilterCriteria')),
      batchSize: properties.integer('BatchSize', 1, 10_000),
      batchWindowMs: 1000 * (properties.integer('MaximumBatchingWindowInSeconds', 0, 300) ?? 0),
      maxRetries,
      maxRecordAgeMs: age && 1000 * age,
      bisect: properties.flag('BisectBatchOnFunctionError'),
    },
    reportsFailures: types.includes('ReportBatchItemFailures'),
  };
}

function filtersOf(criteria: unknown): string[] {
  if (criteria === undefined || JSON.stringify(criteria) === '{}') return [];
  const { Filters } = membersOf(criteria);
  const patterns = objectsOf(Filters).flatMap(({ Pattern }) =>
    typeof Pattern === 'string' ? Pattern : [],
  );
  if (!Array.isArray(Filters) || patterns.length < Filters.length)
    throw new Error('FilterCriteria must have a list of Filters, each with a Pattern as JSON text');
  try {
    compileFilters(patterns);
  } catch (error) {
    throw errorAt('FilterCriteria', error);
  }
  return patterns;
}

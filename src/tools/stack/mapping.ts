import type { TriggerOptions } from '../../public-types.ts';
import { membersOf, objectsOf } from '../formats/index.ts';
import { readAt, unknown } from '../tables/index.ts';
import { compileFilters } from '../triggers/index.ts';
import type { Properties } from './properties.ts';

const REPORTS_FAILURES = 'ReportBatchItemFailures';

/** An event source mapping of Lambda: how the records of a table's stream reach a function. */
export interface Mapping {
  /** Unique in the template. The checkpoints belong to it and to the table. */
  readonly id: string;
  readonly options: Omit<TriggerOptions, 'endpoint' | 'handler'>;
  /** Without this, Lambda takes a result with `batchItemFailures` for a success. */
  readonly reportsFailures: boolean;
}

/** Reads the properties that `AWS::Lambda::EventSourceMapping` and SAM's event `DynamoDB` have in common. */
export function mappingOf(id: string, table: string, properties: Properties): Mapping {
  const position = properties.text('StartingPosition') ?? 'TRIM_HORIZON';
  if (position !== 'TRIM_HORIZON' && position !== 'LATEST')
    throw new Error(`StartingPosition must be TRIM_HORIZON or LATEST, not ${position}`);
  const maxRetries = properties.limit('MaximumRetryAttempts', 0, 10_000);
  const age = properties.limit('MaximumRecordAgeInSeconds', 60, 604_800);
  const types = [properties.value('FunctionResponseTypes') ?? []].flat().map(String);
  const stranger = types.find((type) => type !== REPORTS_FAILURES);
  if (stranger !== undefined)
    throw unknown(stranger, [REPORTS_FAILURES], ['FunctionResponseTypes'], 'type of response');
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
    reportsFailures: types.length > 0,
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
  readAt('FilterCriteria', () => compileFilters(patterns));
  return patterns;
}

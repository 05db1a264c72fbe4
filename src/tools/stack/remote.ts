import type { TriggerOptions } from '../../public-types.ts';
import type { ApiClient } from '../client/index.ts';
import type { Ignored } from '../tables/index.ts';
import type { Mapping } from './mapping.ts';

/**
 * Set if the triggers serve a cluster in production, and not one that this process has started. Their checkpoints are then in a table, the
 * code is built once, and whatever keeps a function from running is an error.
 */
export interface Remote {
  /** Each trigger keeps its checkpoints under this name, a dot, and its id in the template. */
  readonly name: string;
  /** The labels of the functions to run. By default all run. */
  readonly functions: readonly string[] | undefined;
  /** The file of `options.ca`, for the handlers. */
  readonly caFile: string | undefined;
  /** Finds exports and checkpoints, until the triggers have started. */
  readonly api: ApiClient;
  readonly options: Pick<TriggerOptions, 'credentials' | 'ca' | 'checkpointTable' | 'onFailure'>;
}

/** The functions that are to run. Throws if a trigger would be missing without a word, or would drop records that AWS keeps. */
export function selectFunctions<Of extends { label: string; mappings: readonly Mapping[] }>(
  { functions: labels, options }: Remote,
  declared: readonly Of[],
  ignored: Ignored,
): Of[] {
  const known = declared.map(({ label }) => label);
  const missing = ignored.list(
    /^(function that cannot run|unreadable resource|unreadable function|macro)$/,
  );
  if (!labels && missing.length > 0)
    throw new Error(
      `${missing.join('; ')}. To run only other functions, name them with --functions`,
    );
  const unknown = labels?.find((label) => !known.includes(label));
  if (unknown !== undefined)
    throw new Error(
      `${unknown} is not among the functions that can run: ${known.join(', ') || 'none'}`,
    );
  const chosen = declared.filter(({ label }) => labels?.includes(label) ?? true);
  if (chosen.length === 0)
    throw new Error('no function of the template gets the changes of a table');
  const dropping = chosen
    .flatMap(({ mappings }) => mappings)
    .find(
      ({ id, options: { maxRetries, maxRecordAgeMs } }) =>
        (maxRetries ?? maxRecordAgeMs) !== undefined &&
        ['DestinationConfig', 'destinations'].some((name) => ignored.has(name, id)),
    );
  if (dropping && !options.onFailure)
    throw new Error(
      `${dropping.id} gives up records to a destination in AWS: name a file or a URL for them with --on-failure`,
    );
  return chosen;
}

import { checkOptionNames, type OptionNames } from '../../base/options/index.ts';
import type { TriggerOptions } from '../../public-types.ts';

const OPTIONS: OptionNames<TriggerOptions> = {
  endpoint: true,
  credentials: true,
  region: true,
  ca: true,
  table: true,
  handler: true,
  name: true,
  checkpointTable: true,
  from: true,
  filters: true,
  batchSize: true,
  batchWindowMs: true,
  timeoutMs: true,
  concurrency: true,
  maxRetries: true,
  maxRecordAgeMs: true,
  bisect: true,
  onFailure: true,
  notice: true,
};

/** Throws a TypeError if `startTrigger` would not act on one of these options. `settingsOf` checks their values. */
export function checkTriggerOptions(options: TriggerOptions): void {
  checkOptionNames('startTrigger', options, OPTIONS);
  const { endpoint, ca, name, checkpointTable, onFailure, maxRetries, maxRecordAgeMs } = options;
  if (!/^https?:\/\//.test(endpoint) || !URL.canParse(endpoint))
    throw new TypeError(`endpoint must be http://HOST:PORT, not ${endpoint}`);
  if (ca !== undefined && !endpoint.startsWith('https:'))
    throw new TypeError('ca has no effect, since the endpoint does not begin with https');
  if (checkpointTable !== undefined && name === undefined)
    throw new TypeError(
      'checkpointTable needs a name, since a trigger without one keeps its checkpoints only in memory',
    );
  const isUnlimited = [maxRetries, maxRecordAgeMs].every((limit) => !Number.isFinite(limit));
  if (onFailure !== undefined && isUnlimited)
    throw new TypeError(
      'onFailure needs maxRetries or maxRecordAgeMs, since no record is given up otherwise',
    );
  if (options.batchSize === 1 && options.batchWindowMs)
    throw new TypeError('a batch window has no effect with a batch size of 1');
}

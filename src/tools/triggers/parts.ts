import type { TriggerOptions } from '../../public-types.ts';
import { type ApiClient, clientOn, connect, TRIGGER_AGENT } from '../client/index.ts';
import { CheckpointTable } from './checkpoint-table.ts';
import { type Checkpoints, checkpointsInMemory } from './checkpoints.ts';
import type { Settings } from './settings.ts';

/** The retry policy of a single API call. */
export const RETRIES = { pauseMsFirst: 100, pauseMsMax: 400, attemptsMax: 4 };

/** What a trigger works with, and whom it tells about its stream. */
export interface Parts {
  readonly client: ApiClient;
  readonly checkpoints: Checkpoints;
  /** Called when records may be lost, before later ones are delivered. */
  readonly onLoss?: (() => void) | undefined;
  /** Called while the stream has been read to its end, and before the next one is read, which may be that of another table. */
  readonly onStreamEnd?: () => void;
  /** Called when the stream cannot be read, before the trigger begins again. */
  readonly onError?: (error: unknown) => void;
  /** Whether `caughtUp` rejects if the handler keeps failing. Otherwise it goes on waiting. */
  readonly reportsStuck?: boolean;
  readonly close?: () => void;
}

export type MakeParts = (settings: Settings, stopping: AbortSignal) => Parts;

/** The usual parts: a client of its own for the endpoint, and checkpoints in a table if the trigger has a name. */
export function partsAt(
  { endpoint, credentials, ca, region }: TriggerOptions,
  listeners: Pick<Parts, 'onLoss' | 'onStreamEnd'> = {},
): MakeParts {
  return ({ table, name, checkpointTable }, stopping) => {
    const transport = connect({
      endpoint,
      credentials,
      ca,
      // The configuration of an SDK may have a function here.
      tableRegion: (typeof region === 'string' && region) || undefined,
      userAgent: TRIGGER_AGENT,
      failover: true,
    });
    const client = clientOn(transport, { ...RETRIES, stopping });
    const checkpoints =
      name === undefined
        ? checkpointsInMemory()
        : new CheckpointTable(client, checkpointTable, `${table}/${name}`, stopping);
    return { client, checkpoints, ...listeners, reportsStuck: true, close: () => client.close() };
  };
}

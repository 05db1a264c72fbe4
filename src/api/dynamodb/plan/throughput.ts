import { NO_TEST, olderThan } from '../../../base/ports/index.ts';
import type { TableSpec } from '../../../state/controller/index.ts';
import type { Call } from '../call.ts';
import { required, structure } from '../decode/collections.ts';
import { type Decoded, long } from '../decode/shape.ts';
import { invalidValue, validationError } from '../errors.ts';

export const throughput = structure('ProvisionedThroughput', {
  ReadCapacityUnits: required(long({ min: 1 })),
  WriteCapacityUnits: required(long({ min: 1 })),
});

const CAPACITY_MAX = 1_000_000_000_000;

/** Returns the units. Throws ValidationException if there are too many. */
export function capacity(name: string, units: number): number {
  if (units <= CAPACITY_MAX) return units;
  throw validationError(`Given value ${units} for ${name} is out of bounds`);
}

export type Units = Pick<TableSpec, 'readCapacity' | 'writeCapacity'>;

/** The units of a table or index that is billed on demand. */
export const NO_UNITS: Units = { readCapacity: 0, writeCapacity: 0 };

/** Returns the units that were given, or else those of `before`. Throws ValidationException. */
export function planUnits(given: Decoded<typeof throughput> | undefined, before = NO_UNITS): Units {
  if (!given) return { readCapacity: before.readCapacity, writeCapacity: before.writeCapacity };
  return {
    readCapacity: capacity('ReadCapacityUnits', given.ReadCapacityUnits),
    writeCapacity: capacity('WriteCapacityUnits', given.WriteCapacityUnits),
  };
}

/** Throws ValidationException if a table that is billed on demand was given units. */
export function refuseUnits(given: Decoded<typeof throughput> | undefined): void {
  if (!given) return;
  throw invalidValue(
    'Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST',
  );
}

const DAY_MS = 86_400_000;

/** The time at which the present UTC day began, counting what a test has skipped. */
export function startOfDay({ database, testSettings = NO_TEST }: Call): number {
  const now = database.streams.now();
  const shown = testSettings.advances.reduce((time, { ms }) => time + ms, now);
  return olderThan(shown % DAY_MS, now, testSettings);
}

import { required, structure } from '../decode/collections.ts';
import { long } from '../decode/shape.ts';
import { validationError } from '../errors.ts';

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

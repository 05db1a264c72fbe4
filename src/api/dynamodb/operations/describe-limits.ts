import { structure } from '../decode/collections.ts';
import { jsonBytes } from '../encode/body.ts';
import { operation } from '../request/operation.ts';

/** The defaults of AWS, since clients plan with them. None is enforced here. */
export const describeLimits = operation(
  'DescribeLimits',
  structure('DescribeLimitsInput', {}),
  async () =>
    jsonBytes({
      AccountMaxReadCapacityUnits: 80_000,
      AccountMaxWriteCapacityUnits: 80_000,
      TableMaxReadCapacityUnits: 40_000,
      TableMaxWriteCapacityUnits: 40_000,
    }),
);

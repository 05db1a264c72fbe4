// Warm throughput has no effect here. It is stored, shown and validated as in DynamoDB, so that a request which fails there fails in a test, too.
import type { IndexThroughput, TableSpec } from '../../state/controller/index.ts';
import { invalidValue } from './errors.ts';

type BillingMode = TableSpec['billingMode'];
type Units = Readonly<Record<'read' | 'write', number>>;

/** The requests a second that a new on-demand table of DynamoDB takes at once. */
const ON_DEMAND: Units = { read: 12_000, write: 4_000 };
const ON_DEMAND_MINIMUM =
  'initial throughput for OnDemand. See: https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/on-demand-capacity-mode.html#on-demand-capacity-mode-initial';

/** The warm throughput of a table or index, which is never below what its billing mode gives it. */
export function warmUnits(billingMode: BillingMode, throughput: IndexThroughput): Units {
  const { warmThroughput: { read = 0, write = 0 } = {}, readCapacity, writeCapacity } = throughput;
  const least =
    billingMode === 'PAY_PER_REQUEST' ? ON_DEMAND : { read: readCapacity, write: writeCapacity };
  return { read: Math.max(read, least.read), write: Math.max(write, least.write) };
}

/** Throws ValidationException if the warm throughput that a request names is too low. `before` is what the table or index has now. */
export function checkWarmThroughput(
  subject: string,
  billingMode: BillingMode,
  asked: IndexThroughput,
  before?: IndexThroughput,
): void {
  for (const [kind, name] of [
    ['read', 'Read'],
    ['write', 'Write'],
  ] as const) {
    const units = asked.warmThroughput?.[kind] ?? Infinity;
    const start = `Requested ${name}UnitsPerSecond for WarmThroughput for ${subject} is lower than`;
    if (before && units < warmUnits(billingMode, before)[kind])
      throw invalidValue(
        `${start} current WarmThroughput, decreasing WarmThroughput is not supported`,
      );
    if (units >= warmUnits(billingMode, asked)[kind]) continue;
    const provisioned = `${name}CapacityUnits of ProvisionedThroughput`;
    throw invalidValue(
      `${start} ${billingMode === 'PAY_PER_REQUEST' ? ON_DEMAND_MINIMUM : provisioned}`,
    );
  }
}

import type { TableSpec } from '../../../state/controller/index.ts';
import { optional, structure } from '../decode/collections.ts';
import { boolean, type Decoded, long, oneOf, type Shape, string } from '../decode/shape.ts';
import { invalidValue, validationError } from '../errors.ts';

// Most of these settings have no effect here. They are kept and shown nevertheless: tools such
// as Terraform compare the response with their request, and would repeat it for ever.

const CLASSES = ['STANDARD', 'STANDARD_INFREQUENT_ACCESS'] as const;

/** A wrong class has a message of its own, which comes after those of broken constraints. */
const tableClass: Shape<(typeof CLASSES)[number]> = {
  ...oneOf(...CLASSES),
  check(value, _path, violations) {
    if (CLASSES.includes(value) || violations.count > 0) return;
    throw validationError(
      `Invalid table-class parameter provided. Please try again with a valid table-class value: [${CLASSES.join(', ')}].`,
    );
  },
};

/** Parameters of CreateTable. */
export const settingsParameters = {
  SSESpecification: optional(
    structure('SSESpecification', {
      Enabled: optional(boolean()),
      SSEType: optional(oneOf('AES256', 'KMS')),
      KMSMasterKeyId: optional(string()),
    }),
    'kept',
  ),
  TableClass: optional(tableClass, 'kept'),
  OnDemandThroughput: optional(
    structure('OnDemandThroughput', {
      MaxReadRequestUnits: optional(long()),
      MaxWriteRequestUnits: optional(long()),
    }),
  ),
  WarmThroughput: optional(
    structure('WarmThroughput', {
      ReadUnitsPerSecond: optional(long({ min: 1 })),
      WriteUnitsPerSecond: optional(long({ min: 1 })),
    }),
    'kept',
  ),
};

const parameters = structure('TableSettings', settingsParameters);
type Parameters = Decoded<typeof parameters>;

type Settings = Pick<
  TableSpec,
  'tableClass' | 'namesTableClass' | 'encryption' | 'onDemandMaximum' | 'warmThroughput'
>;

/** The settings for the table's record. Throws ValidationException. */
export function planSettings(
  { TableClass, SSESpecification, OnDemandThroughput, WarmThroughput }: Partial<Parameters>,
  billingMode: TableSpec['billingMode'],
): Settings {
  if (SSESpecification?.SSEType === 'AES256') throw invalidValue('SSEType AES256 is not supported');
  return {
    tableClass: TableClass ?? 'STANDARD',
    namesTableClass: TableClass === undefined ? undefined : true,
    // Without Enabled, DynamoDB uses a key of its own and shows nothing.
    encryption: SSESpecification?.Enabled
      ? { type: SSESpecification.SSEType ?? 'KMS', key: SSESpecification.KMSMasterKeyId }
      : undefined,
    onDemandMaximum: OnDemandThroughput && planMaximum(OnDemandThroughput, billingMode),
    warmThroughput: WarmThroughput && {
      read: WarmThroughput.ReadUnitsPerSecond,
      write: WarmThroughput.WriteUnitsPerSecond,
    },
  };
}

const NO_MAXIMUM = -1;

/** The maximum of an on-demand table. Values that the request omits are unchanged. -1 removes a maximum. Throws ValidationException. */
export function planMaximum(
  asked: NonNullable<Parameters['OnDemandThroughput']>,
  billingMode: TableSpec['billingMode'],
  before?: Settings['onDemandMaximum'],
): Settings['onDemandMaximum'] {
  if (billingMode === 'PROVISIONED') {
    throw invalidValue(
      'Neither MaxReadRequestUnits nor MaxWriteRequestUnits can be specified when BillingMode is PROVISIONED',
    );
  }
  const read = maximum('MaxReadRequestUnits', asked.MaxReadRequestUnits ?? before?.read);
  const write = maximum('MaxWriteRequestUnits', asked.MaxWriteRequestUnits ?? before?.write);
  return read === NO_MAXIMUM && write === NO_MAXIMUM ? undefined : { read, write };
}

function maximum(name: string, units = NO_MAXIMUM): number {
  if (units >= 1 || units === NO_MAXIMUM) return units;
  throw invalidValue(
    `Requested ${name} for OnDemandThroughput for table is outside of valid range`,
  );
}

import { utf8 } from '../../../base/bytes/index.ts';
import {
  type AlterTableOutcome,
  asStep,
  type Origin,
  withReceiptNote,
} from '../../../cluster/router/index.ts';
import {
  type CallReceipt,
  type Table,
  type TableSettings,
  visibleStatus,
} from '../../../state/controller/index.ts';
import type { Call } from '../call.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { boolean, type Decoded, oneOf, string } from '../decode/shape.ts';
import { managedTableName } from '../decode/table-name.ts';
import { jsonBytes } from '../encode/body.ts';
import { describeTable } from '../encode/table-description.ts';
import { invalidValue, notBuilt, validationError } from '../errors.ts';
import { checkEncryption } from '../plan/encryption.ts';
import {
  checkIndexUpdates,
  type IndexChanges,
  indexUpdates,
  planIndexChanges,
  vectorIndexUpdates,
} from '../plan/index-changes.ts';
import { attributeDefinitions, refuseDuplicateDefinitions } from '../plan/key-schema.ts';
import { planStreamChange, streamSpecification } from '../plan/stream.ts';
import { describedTable, failureError, tableInUse } from '../plan/table.ts';
import { planMaximum, planSettings, settingsParameters } from '../plan/table-settings.ts';
import { NO_UNITS, planUnits, refuseUnits, startOfDay, throughput } from '../plan/throughput.ts';
import { operation } from '../request/operation.ts';
import { ofTable } from '../request/parameters.ts';
import { keepResponse } from '../table-calls.ts';
import { checkWarmThroughput } from '../warm-throughput.ts';
import { checkReplicaChange, replicaChange, replicaUpdates } from './replica-updates.ts';

/** These changes are not built yet, so that only their presence is checked. */
const later = {
  GlobalTableWitnessUpdates: optional(
    list(structure('GlobalTableWitnessGroupUpdate', {})),
    'later',
  ),
  GlobalTableSettingsReplicationMode: optional(string(), 'later'),
};

const input = ofTable(
  structure('UpdateTableInput', {
    TableName: required(managedTableName()),
    AttributeDefinitions: optional(attributeDefinitions),
    BillingMode: optional(oneOf('PROVISIONED', 'PAY_PER_REQUEST')),
    ProvisionedThroughput: optional(throughput),
    DeletionProtectionEnabled: optional(boolean()),
    GlobalSecondaryIndexUpdates: optional(indexUpdates),
    VectorIndexUpdates: optional(vectorIndexUpdates),
    StreamSpecification: optional(streamSpecification),
    ReplicaUpdates: optional(replicaUpdates),
    MultiRegionConsistency: optional(oneOf('EVENTUAL', 'STRONG')),
    DisassociationProtectionEnabled: optional(boolean()),
    ...settingsParameters,
    ...later,
  }),
);

type Parameters = Decoded<typeof input>;

/** Settings that change. Undefined: the table has the setting no longer. */
type Changes = Partial<TableSettings>;

/** A table of DynamoDB stays ACTIVE while these change. */
const IMMEDIATE = ['deletionProtection', 'onDemandMaximum', 'warmThroughput'];

export const updateTable = operation('UpdateTable', input, run, replay);

async function run(parameters: Parameters, call: Call): Promise<Uint8Array> {
  const { TableName: name } = parameters;
  requireChange(parameters);
  // Units that are out of bounds are refused before the table is looked up.
  planUnits(parameters.ProvisionedThroughput);
  const table = await describedTable(call, name);
  // A replica that is being deleted may wait for a region that is lost.
  const status = parameters.ReplicaUpdates?.[0]?.Delete ? table.status : visibleStatus(table);
  if (status !== 'ACTIVE') throw tableInUse(table);
  const replicated = await replicaChange(call, table, parameters);
  if (replicated) {
    const response = responseOf(call, replicated, 'UPDATING');
    await keepResponse(call, response);
    return response;
  }
  const { GlobalSecondaryIndexUpdates: updates = [], AttributeDefinitions: defined } = parameters;
  const { BillingMode: billingMode = table.spec.billingMode } = parameters;
  const changes = planChanges(parameters, table);
  checkEncryption(call, changes.encryption !== undefined);
  refuseDuplicateDefinitions(defined ?? []);
  const types = defined && new Map(defined.map((one) => [one.AttributeName, one.AttributeType]));
  const indexes = planIndexChanges(
    updates,
    parameters.VectorIndexUpdates ?? [],
    table,
    types,
    billingMode,
  );
  const isImmediate =
    updates.length === 0 &&
    !isChange(parameters.VectorIndexUpdates) &&
    Object.keys(changes).every((setting) => IMMEDIATE.includes(setting));
  const shown = isImmediate ? 'ACTIVE' : 'UPDATING';
  const altered = await change(call, withReceiptNote(call, shown), table, changes, indexes);
  if (indexes.create || indexes.remove !== undefined || 'stream' in changes)
    await call.database.catalogue.settled(altered);
  return responseOf(call, asBegun(table, altered, indexes), shown);
}

/** The note is the status that the response shows. A receipt without a table has the whole response there. */
async function replay({ table, note = 'UPDATING' }: CallReceipt, _: unknown, call: Call) {
  if (!table) return utf8(note);
  await call.database.catalogue.settled(table);
  return responseOf(call, table, note);
}

function responseOf(call: Call, table: Table, TableStatus: string): Uint8Array {
  const description = describeTable(call.arnScope, table, undefined, () => startOfDay(call));
  return jsonBytes({ TableDescription: { ...description, TableStatus } });
}

/** Makes the changes one after the other, and returns the table as it is then. The last one completes the call. */
async function change(
  { database }: Call,
  origin: Origin,
  table: Table,
  changes: Changes,
  { create, remove, throughput }: IndexChanges,
): Promise<Table> {
  const removes = remove !== undefined;
  let altered = table;
  const names = Object.keys(changes) as (keyof TableSettings)[];
  if (names.length > 0 || Object.keys(throughput).length > 0) {
    const clear = names.filter((setting) => changes[setting] === undefined);
    const step = create || removes ? asStep(origin) : origin;
    altered = tableOrThrow(
      await database.catalogue.alterTable(table, changes, clear, throughput, step),
    );
  }
  if (create)
    altered = tableOrThrow(
      await database.catalogue.createIndex(table, create, removes ? asStep(origin) : origin),
    );
  if (removes) altered = tableOrThrow(await database.catalogue.deleteIndex(table, remove, origin));
  return altered;
}

/**
 * The table as it was when the change of an index began. `altered` is read later, and by then a small index may be complete or gone.
 * DynamoDB's response always shows it as CREATING or DELETING.
 */
function asBegun(before: Table, altered: Table, { create, remove }: IndexChanges): Table {
  if (!create && remove === undefined) return altered;
  const globalIndexes = (create ? altered : before).spec.globalIndexes?.map((index) => {
    const now = altered.spec.globalIndexes?.find(({ name }) => name === index.name) ?? index;
    if (index.name === create?.name) return { ...now, filled: [] };
    return index.name === remove ? { ...now, isDeleted: true as const } : now;
  });
  return { ...altered, spec: { ...altered.spec, globalIndexes } };
}

/** Throws an ApiError if the change was not made. */
function tableOrThrow(outcome: AlterTableOutcome): Table {
  switch (outcome.kind) {
    case 'altered':
      return outcome.table;
    case 'busy':
      throw tableInUse(outcome.table);
    default:
      throw failureError(outcome, 'write');
  }
}

/** Throws ValidationException if nothing is to change, or something that cannot change together with the rest. */
function requireChange(parameters: Parameters): void {
  for (const name of Object.keys(later) as (keyof typeof later)[]) {
    if (isChange(parameters[name])) throw notBuilt(`The parameter ${name}`);
  }
  const {
    TableName: _,
    AttributeDefinitions: __,
    GlobalSecondaryIndexUpdates: updates,
    MultiRegionConsistency: ___,
    ...others
  } = parameters;
  checkIndexUpdates(updates ?? [], others.VectorIndexUpdates ?? []);
  const asked = Object.values({ ...others, updates }).filter(isChange).length;
  checkReplicaChange(parameters, asked);
  if (asked === 0) {
    throw validationError(
      'At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates, ' +
        'SSESpecification, ReplicaUpdates, MultiAccountReplicaReady, ReplicaTransitRoleArn, MultiRegionConsistency, ' +
        'DeletionProtectionEnabled, OnDemandThroughput, WarmThroughput or TableClass is required',
    );
  }
  if (asked === 1) return;
  if (parameters.SSESpecification) {
    throw invalidValue(
      'Server-Side Encryption modification must be the only operation in the request',
    );
  }
  if (parameters.TableClass) {
    throw invalidValue('TableClass modification must be the only operation in the request');
  }
  const changesIndexes =
    updates?.some(({ Create, Delete }) => Create ?? Delete) || isChange(others.VectorIndexUpdates);
  if (changesIndexes && parameters.ProvisionedThroughput) {
    throw invalidValue('You cannot create or delete index while updating table IOPS');
  }
  if (
    (changesIndexes || parameters.StreamSpecification) &&
    parameters.DeletionProtectionEnabled !== undefined
  ) {
    throw invalidValue('DeletionProtection modification must be the only operation in the request');
  }
  if (changesIndexes && parameters.WarmThroughput) {
    const action = updates?.some(({ Delete }) => Delete) ? 'Delete' : 'Create';
    throw invalidValue(
      `${action} global secondary index cannot be specified when updating WarmThroughput`,
    );
  }
}

/** An empty list asks for nothing. */
function isChange(value: unknown): boolean {
  return value !== undefined && !(Array.isArray(value) && value.length === 0);
}

function planChanges(parameters: Parameters, { spec, createdAt }: Table): Changes {
  const { BillingMode: billingMode = spec.billingMode, DeletionProtectionEnabled } = parameters;
  const { OnDemandThroughput: maximum, ...others } = parameters;
  const settings = planSettings({ ...others, OnDemandThroughput: undefined }, billingMode);
  const switches = billingMode !== spec.billingMode;
  const throughput = planThroughput(parameters, billingMode, spec);
  const asked = { ...spec, ...throughput, warmThroughput: settings.warmThroughput };
  checkWarmThroughput('table', billingMode, asked, spec);
  return {
    ...throughput,
    ...(switches && { onDemandMaximum: undefined }),
    // The description of a table that was once on demand keeps its BillingModeSummary.
    ...(switches &&
      billingMode === 'PROVISIONED' && { onDemandSince: spec.onDemandSince ?? createdAt }),
    ...(maximum && {
      onDemandMaximum: planMaximum(
        maximum,
        billingMode,
        switches ? undefined : spec.onDemandMaximum,
      ),
    }),
    ...(DeletionProtectionEnabled !== undefined && {
      deletionProtection: DeletionProtectionEnabled,
    }),
    ...(parameters.TableClass && {
      tableClass: settings.tableClass,
      namesTableClass: settings.namesTableClass,
    }),
    ...(parameters.SSESpecification && { encryption: settings.encryption }),
    ...(parameters.StreamSpecification && {
      stream: planStreamChange(parameters.StreamSpecification, spec),
    }),
    ...(parameters.WarmThroughput && {
      warmThroughput: {
        read: settings.warmThroughput?.read ?? spec.warmThroughput?.read,
        write: settings.warmThroughput?.write ?? spec.warmThroughput?.write,
      },
    }),
  };
}

function planThroughput(
  { ProvisionedThroughput: units }: Parameters,
  billingMode: TableSettings['billingMode'],
  spec: Table['spec'],
): Changes {
  // A setting that the request does not name stays out of the command: another request may change it now.
  if (!units && billingMode === spec.billingMode) return {};
  if (billingMode === 'PAY_PER_REQUEST') {
    refuseUnits(units);
    return { billingMode, ...NO_UNITS };
  }
  if (!units) {
    throw invalidValue('ProvisionedThroughput must be specified when BillingMode is PROVISIONED');
  }
  const { ReadCapacityUnits: readCapacity, WriteCapacityUnits: writeCapacity } = units;
  if (readCapacity === spec.readCapacity && writeCapacity === spec.writeCapacity) {
    throw validationError(
      'The provisioned throughput for the table will not change. The requested value equals the current value. ' +
        `Current ReadCapacityUnits provisioned for the table: ${readCapacity}. Requested ReadCapacityUnits: ${readCapacity}. ` +
        `Current WriteCapacityUnits provisioned for the table: ${writeCapacity}. Requested WriteCapacityUnits: ${writeCapacity}. ` +
        'Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits.',
    );
  }
  return { billingMode, readCapacity, writeCapacity };
}

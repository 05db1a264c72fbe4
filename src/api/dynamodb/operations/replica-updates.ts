import type { GlobalTables, ReplicaOutcome } from '../../../cluster/regions/index.ts';
import { asStep } from '../../../cluster/router/index.ts';
import {
  type ReadOverride,
  type ReplicaMember,
  type ReplicaOverride,
  sharedValue,
  type Table,
} from '../../../state/controller/index.ts';
import { authorize, type ProtectedTable } from '../access/authorize.ts';
import type { Call } from '../call.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { type Decoded, long, oneOf, string } from '../decode/shape.ts';
import { ApiError, invalidValue, validationError } from '../errors.ts';
import { checkEncryption } from '../plan/encryption.ts';
import { tableInUse, tableNotFound } from '../plan/table.ts';
import { planMaximum } from '../plan/table-settings.ts';
import { capacity } from '../plan/throughput.ts';
import { refuseIfLate } from '../table-calls.ts';

const region = { RegionName: required(string()) };

const throughputOverride = structure('ProvisionedThroughputOverride', {
  ReadCapacityUnits: optional(long({ min: 1 })),
});
const maximumOverride = structure('OnDemandThroughputOverride', {
  MaxReadRequestUnits: optional(long()),
});

const overrides = {
  ...region,
  KMSMasterKeyId: optional(string({ min: 1, max: 2048 })),
  ProvisionedThroughputOverride: optional(throughputOverride),
  TableClassOverride: optional(oneOf('STANDARD', 'STANDARD_INFREQUENT_ACCESS')),
  OnDemandThroughputOverride: optional(maximumOverride),
  GlobalSecondaryIndexes: optional(
    list(
      structure('ReplicaGlobalSecondaryIndex', {
        IndexName: required(string()),
        ProvisionedThroughputOverride: optional(throughputOverride),
        OnDemandThroughputOverride: optional(maximumOverride),
      }),
    ),
  ),
};

const creation = structure('CreateReplicationGroupMemberAction', overrides);

export const replicaUpdates = list(
  structure('ReplicationGroupUpdate', {
    Create: optional(creation),
    Update: optional(structure('UpdateReplicationGroupMemberAction', overrides)),
    Delete: optional(structure('DeleteReplicationGroupMemberAction', region)),
    Disassociate: optional(
      structure('DisassociateReplicationGroupMemberAction', {
        ...region,
        DisassociationMode: required(oneOf('WAIT_FOR_REPLICATION')),
      }),
    ),
  }),
);

type Updates = Decoded<typeof replicaUpdates>;
type Overrides = Decoded<typeof creation>;

/** The parameters of UpdateTable that concern replicas. */
interface Parameters {
  readonly ReplicaUpdates?: Updates | undefined;
  readonly MultiRegionConsistency?: 'EVENTUAL' | 'STRONG' | undefined;
  readonly DisassociationProtectionEnabled?: boolean | undefined;
  readonly StreamSpecification?: { readonly StreamEnabled: boolean } | undefined;
}

/** Throws ValidationException if the changes of replicas do not fit together, or with the others. `asked` counts the parameters that change something. */
export function checkReplicaChange(parameters: Parameters, asked: number): void {
  const { ReplicaUpdates: updates = [], DisassociationProtectionEnabled: protection } = parameters;
  if (parameters.MultiRegionConsistency === 'STRONG')
    throw validationError(
      'MultiRegionConsistency STRONG is not supported. For strong consistency, run one cluster across three sites: see docs/sites.md',
    );
  if (asked > 1 && (updates.length > 0 || protection !== undefined))
    throw invalidValue('Replica modification must be the only operation in the request');
  if (updates.some((update) => Object.values(update).filter(Boolean).length !== 1))
    throw invalidValue(
      'Each element of ReplicaUpdates must have exactly one of Create, Update, Delete and Disassociate',
    );
  if (updates.length > 1 && !updates.every(({ Update }) => Update))
    throw invalidValue('Only one replica can be created, deleted or disassociated in a request');
}

/** Carries out an UpdateTable that concerns replicas, and returns the table as it is then. Resolves with undefined for any other. */
export async function replicaChange(
  call: Call,
  table: Table,
  parameters: Parameters,
): Promise<Table | undefined> {
  const { ReplicaUpdates: updates = [], DisassociationProtectionEnabled: protection } = parameters;
  const hasReplicas = liveMembers(table).length > 0;
  if (hasReplicas && parameters.StreamSpecification?.StreamEnabled === false)
    throw validationError('Disabling Stream is not allowed for a Global Table replica.');
  if (updates.length === 0 && protection === undefined) return undefined;
  const { globalTables } = call;
  if (
    !globalTables ||
    (globalTables.peers.length === 0 && !hasReplicas && !table.replication?.lost)
  )
    throw validationError('This cluster has no peers in other regions: see docs/global-tables.md');
  if (protection === undefined) return updateReplicas(call, globalTables, table, updates);
  const own = liveMembers(table).find(({ uuid }) => uuid === table.uuid);
  if (!own)
    throw invalidValue(
      'DisassociationProtectionEnabled can only be set for a table that has replicas',
    );
  return tableOrThrow(
    await globalTables.change(table, own, { isProtected: protection }, call),
    table,
    own.region,
  );
}

async function updateReplicas(
  call: Call,
  globalTables: GlobalTables,
  table: Table,
  updates: Updates,
): Promise<Table> {
  const hasKmsKey = updates.some((one) => (one.Create ?? one.Update)?.KMSMasterKeyId !== undefined);
  checkEncryption(call, hasKmsKey, 'leave out KMSMasterKeyId');
  const [{ Create, Delete, Disassociate } = {}] = updates;
  if (Create) return create(call, globalTables, table, Create);
  if (Delete) return remove(call, globalTables, table, Delete.RegionName);
  if (Disassociate) {
    authorize(call, 'DeleteTableReplica', table.spec);
    const member = memberIn(table, Disassociate.RegionName);
    if (member.uuid !== table.uuid)
      throw validationError('Only the replica of the local region can be disassociated.');
    requireRest(table);
    if (
      sharedValue(table.replication?.shared ?? [], `override/${member.uuid}`)?.isProtected ??
      true
    )
      throw validationError(
        'The replica is protected against disassociation. Set DisassociationProtectionEnabled to false first.',
      );
    return tableOrThrow(
      await globalTables.change(table, { ...member, state: 'leaving' }, undefined, call),
      table,
      member.region,
    );
  }
  const planned = updates.flatMap(({ Update }) =>
    Update
      ? { member: memberIn(table, Update.RegionName), set: requiredOverride(Update, table) }
      : [],
  );
  let altered = table;
  for (const [i, { member, set }] of planned.entries()) {
    const origin = i < planned.length - 1 ? asStep(call) : call;
    altered = tableOrThrow(
      await globalTables.change(table, member, set, origin),
      table,
      member.region,
    );
  }
  return altered;
}

/** Throws unless the caller may give the table a replica in this region. */
export function checkPeer(call: Call, table: ProtectedTable, region: string): void {
  const { globalTables } = call;
  authorize(call, 'CreateTableReplica', table);
  if (globalTables) requireOther(globalTables, region);
  if (!globalTables?.peers.includes(region))
    throw validationError(
      `Region ${region} is not supported. The peers of this cluster are: ${globalTables?.peers.join(', ') || 'none'}`,
    );
}

async function create(
  call: Call,
  globalTables: GlobalTables,
  table: Table,
  action: Overrides,
): Promise<Table> {
  const { RegionName: name } = action;
  checkPeer(call, table.spec, name);
  const override = overrideOf(action, table);
  if (liveMembers(table).some((member) => member.region === name)) throw alreadyExists(table, name);
  requireRest(table);
  await refuseIfLate(call);
  return tableOrThrow(await globalTables.add(table, name, override), table, name);
}

/** A replica can be deleted at any time, since its region may be lost while another change waits for it. */
async function remove(
  call: Call,
  globalTables: GlobalTables,
  table: Table,
  name: string,
): Promise<Table> {
  authorize(call, 'DeleteTableReplica', table.spec);
  requireOther(globalTables, name);
  if (table.replication?.lost?.some(({ region }) => region === name))
    return tableOrThrow(await globalTables.dismiss(table, name, call), table, name);
  await refuseIfLate(call);
  return tableOrThrow(await globalTables.remove(table, memberIn(table, name)), table, name);
}

function requireOther({ region: own }: GlobalTables, name: string): void {
  if (name === own)
    throw validationError(
      'Cannot add or delete the local region through ReplicaUpdates. Use CreateTable, DeleteTable, or UpdateTable as required.',
    );
}

function requireRest(table: Table): void {
  if (liveMembers(table).some(({ state }) => state !== 'active')) throw tableInUse(table);
}

function liveMembers({ replication }: Table): readonly ReplicaMember[] {
  return replication?.peers.length
    ? replication.members.filter(({ state }) => state !== 'removed')
    : [];
}

function memberIn(table: Table, name: string): ReplicaMember {
  const member = liveMembers(table).find((one) => one.region === name);
  if (member) return member;
  // DynamoDB has both wordings. Terraform deletes a replica twice, and accepts only the last sentence.
  throw validationError(
    `Update global table operation failed because one or more replicas were not part of the global table. Please retry the request without these replicas: [${name}]. Replica specified in the Replica Update or Replica Delete action of the request was not found.`,
  );
}

function requiredOverride(action: Overrides, table: Table): ReplicaOverride {
  const override = overrideOf(action, table);
  if (!override)
    throw validationError(
      'There are no actions specified in the Replica Update Action of the request.',
    );
  return override;
}

function overrideOf(action: Overrides, table: Table): ReplicaOverride | undefined {
  const {
    KMSMasterKeyId: kmsKey,
    TableClassOverride: tableClass,
    GlobalSecondaryIndexes: named = [],
  } = action;
  const indexes = named.flatMap((index, i) => {
    const { IndexName: name } = index;
    if (
      !table.spec.globalIndexes?.some((one) => one.name === name && !one.vector && !one.isDeleted)
    )
      throw invalidValue(`The table does not have the global secondary index ${name}`);
    if (named.findIndex(({ IndexName }) => IndexName === name) < i)
      throw invalidValue(`Duplicate index name: ${name}`);
    const reads = readOverrideOf(index, table);
    return reads ? { ...reads, name } : [];
  });
  const override = {
    ...(kmsKey && { kmsKey }),
    ...(tableClass && { tableClass }),
    ...readOverrideOf(action, table),
    ...(indexes.length > 0 && { indexes }),
  };
  return Object.keys(override).length > 0 ? override : undefined;
}

function readOverrideOf(
  given: Pick<Overrides, 'ProvisionedThroughputOverride' | 'OnDemandThroughputOverride'>,
  { spec: { billingMode } }: Table,
): ReadOverride | undefined {
  const readCapacity = given.ProvisionedThroughputOverride?.ReadCapacityUnits;
  const readMaximum = given.OnDemandThroughputOverride?.MaxReadRequestUnits;
  if (readCapacity !== undefined && billingMode !== 'PROVISIONED')
    throw invalidValue(
      'ProvisionedThroughputOverride cannot be specified when BillingMode is PAY_PER_REQUEST',
    );
  if (readMaximum === undefined)
    return readCapacity === undefined
      ? undefined
      : { readCapacity: capacity('ReadCapacityUnits', readCapacity) };
  planMaximum({ MaxReadRequestUnits: readMaximum, MaxWriteRequestUnits: undefined }, billingMode);
  return { readMaximum: capacity('MaxReadRequestUnits', readMaximum) };
}

function alreadyExists({ spec }: Table, name: string): ApiError {
  return validationError(
    `Failed to create a replica of table ${spec.name} in ${name} because one or more replicas already existed as tables.`,
  );
}

/** Throws an ApiError if the change was not made. */
function tableOrThrow(outcome: ReplicaOutcome, table: Table, name: string): Table {
  switch (outcome.kind) {
    case 'done':
      return outcome.table;
    case 'exists':
      throw alreadyExists(table, name);
    case 'protected':
      throw validationError(
        `The replica in ${name} cannot be deleted as it is currently protected against deletion. Disable deletion protection first.`,
      );
    case 'outvoted':
      throw new ApiError(
        'ResourceInUseException',
        `Attempt to change a resource which is still in use: The replica in ${name} was not deleted, since other replicas of ${table.spec.name} are being deleted, and one must stay.`,
      );
    case 'refused':
      throw validationError(`Region ${name} has refused the replica: ${outcome.reason}`);
    case 'kept':
      throw validationError(
        `The replica in ${name} was not deleted (${outcome.reason}). Correct the entry of ${name} in --peers, or end the replication without that region's consent: flotilla regions remove ${table.spec.name} ${name}`,
      );
    case 'unavailable':
      throw new ApiError(
        'InternalServerError',
        `The replica in ${name} may have been changed or not: ${outcome.reason}. Try again.`,
      );
    case 'no-table':
      throw tableNotFound(table.spec.name);
  }
}

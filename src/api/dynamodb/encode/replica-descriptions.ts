import { type ReadOverride, sharedValue, type Table } from '../../../state/controller/index.ts';
import type { ArnScope } from '../../policy/index.ts';
import { tableArn } from '../arn.ts';

const STATUSES = {
  creating: 'CREATING',
  active: 'ACTIVE',
  leaving: 'UPDATING',
  removed: 'DELETING',
} as const;

/** The members of TableDescription for a table with replicas. As in DynamoDB, the region that is asked is not among them. */
export function describeReplicas(
  arnScope: ArnScope,
  { uuid: own, spec, replication }: Table,
): object | undefined {
  if (!replication?.peers.length) return undefined;
  const { peers, shared } = replication;
  const indexes = (spec.globalIndexes ?? []).filter(({ vector }) => !vector);
  const describeReads = ({ readCapacity, readMaximum }: ReadOverride = {}) =>
    spec.billingMode === 'PROVISIONED'
      ? { ProvisionedThroughputOverride: readCapacity && { ReadCapacityUnits: readCapacity } }
      : { OnDemandThroughputOverride: readMaximum && { MaxReadRequestUnits: readMaximum } };
  const replicas = peers
    .toSorted((a, b) => (a.region < b.region ? -1 : 1))
    .map(({ uuid, region, refuses }) => {
      const member = replication.members.find((one) => one.uuid === uuid);
      const override = sharedValue(shared, `override/${uuid}`);
      const { tableClass, kmsKey, indexes: ofIndexes = [] } = override ?? {};
      return {
        RegionName: region,
        ReplicaArn: tableArn({ ...arnScope, region }, spec.name),
        ReplicaStatus: refuses
          ? 'REPLICATION_NOT_AUTHORIZED'
          : STATUSES[member && !member.isDeleting ? member.state : 'removed'],
        KMSMasterKeyId: kmsKey,
        ...describeReads(override),
        ReplicaTableClassSummary: tableClass && { TableClass: tableClass },
        GlobalSecondaryIndexes:
          indexes.length === 0
            ? undefined
            : indexes.map(({ name }) => ({
                IndexName: name,
                ...describeReads(ofIndexes.find((one) => one.name === name)),
              })),
      };
    });
  return {
    GlobalTableVersion: '2019.11.21',
    Replicas: replicas,
    DisassociationProtectionEnabled: sharedValue(shared, `override/${own}`)?.isProtected ?? true,
  };
}

import { type Members, mapMembers, membersOf, objectsOf } from '../formats/index.ts';
import { RECOVERY, recoveryDaysOf } from './recovery.ts';

/** One replica of a global table. */
export interface DeclaredReplica {
  readonly region: string;
  /** The members of its action in `ReplicaUpdates`, besides the region. */
  readonly overrides: Members;
  /** The members of CreateTable that hold in one region: `Tags` and `DeletionProtectionEnabled`. */
  readonly regional: Members;
  /** The period of point-in-time recovery in this region, if that is on. */
  readonly recoveryDays?: number | undefined;
}

/** Reads an element of `Replicas`, from CloudFormation or from a description. */
export function replicaOf(replica: Members): DeclaredReplica {
  const { Region, RegionName, Tags, DeletionProtectionEnabled, TableClass } = replica;
  const indexes = objectsOf(replica['GlobalSecondaryIndexes']).flatMap((index) => {
    const reads = readsOf(index);
    return hasMembers(reads) ? { IndexName: index['IndexName'], ...reads } : [];
  });
  return {
    region: String(Region ?? RegionName),
    overrides: withoutUndefined({
      TableClassOverride:
        TableClass ?? membersOf(replica['ReplicaTableClassSummary'])['TableClass'],
      ...readsOf(replica),
      GlobalSecondaryIndexes: indexes.length > 0 ? indexes : undefined,
    }),
    regional: withoutUndefined({ Tags, DeletionProtectionEnabled }),
    recoveryDays: recoveryDaysOf(replica[RECOVERY]),
  };
}

export function hasMembers(members: Members): boolean {
  return Object.keys(members).length > 0;
}

function readsOf(given: Members): Members {
  return withoutUndefined({
    ProvisionedThroughputOverride: given['ProvisionedThroughputOverride'],
    OnDemandThroughputOverride:
      given['OnDemandThroughputOverride'] ?? given['ReadOnDemandThroughputSettings'],
  });
}

export function withoutUndefined(members: Members): Members {
  return mapMembers(members, (value) => value);
}

import { MalformedError } from '../../../base/bytes/index.ts';
import { type FeatureLevel, FIRST_LEVEL } from '../../../base/levels/index.ts';
import type { BackupState } from '../backups/backup-types.ts';
import { type RecordChanges, recordChanges, withRecordChanges } from '../records.ts';
import { withTableChanges } from '../tables/table-lookup.ts';
import type {
  AccessKey,
  ClusterMap,
  ConfigNumber,
  GroupRecord,
  MemberRecord,
  RemovedNode,
  Stream,
  Table,
} from '../types.ts';

export const EMPTY_MAP: ClusterMap = {
  number: 0,
  digest: 0,
  clusterId: '',
  level: FIRST_LEVEL,
  nodes: [],
  removed: [],
  groups: [],
  tables: [],
};

/** Identifies a map. */
export type MapVersion = Pick<ClusterMap, 'number' | 'digest'>;

/**
 * What builds before 0.7.0 send and expect instead of a `MapDelta`: the whole records that differ between the maps `from` and `number`. If
 * `from` is 0, this is the complete map. Everything that is not included stays the same.
 */
export interface MapChanges extends MapVersion {
  readonly from: ConfigNumber;
  readonly clusterId: string;
  /** Undefined if the sender is a node of the level 1 build. */
  readonly level?: FeatureLevel;
  /** The limit in the new map, whether or not it has changed. */
  readonly backgroundLimit?: number | undefined;
  /** The value in the new map, whether or not it has changed. */
  readonly leaderZone?: string | undefined;
  /** Likewise. */
  readonly replicationFactor?: ClusterMap['replicationFactor'];
  /** Likewise. */
  readonly clockLags?: ClusterMap['clockLags'];
  /** Likewise. */
  readonly backups?: BackupState | undefined;
  /** Likewise. */
  readonly requiresKeys?: ClusterMap['requiresKeys'];
  /** Likewise. */
  readonly endedSecrets?: ClusterMap['endedSecrets'];
  /** Undefined if the nodes have not changed. */
  readonly nodes: readonly MemberRecord[] | undefined;
  readonly removed: readonly RemovedNode[] | undefined;
  readonly groups: RecordChanges<GroupRecord>;
  readonly tables: RecordChanges<Table>;
  /** Undefined if no key has changed. */
  readonly keys?: RecordChanges<AccessKey>;
  /** Undefined if no stream has changed. */
  readonly streams?: RecordChanges<Stream>;
}

/**
 * Returns the changes between two maps. Unchanged records must be the same objects in both maps, since their content is not
 * compared.
 */
export function changesBetween(before: ClusterMap, after: ClusterMap): MapChanges {
  return {
    from: before.number,
    number: after.number,
    digest: after.digest,
    clusterId: after.clusterId,
    level: after.level,
    ...optionalsOf(after),
    nodes: after.nodes === before.nodes ? undefined : after.nodes,
    removed: after.removed === before.removed ? undefined : after.removed,
    groups: recordChanges(before.groups, after.groups),
    tables: recordChanges(before.tables, after.tables),
    ...(after.keys !== before.keys && { keys: recordChanges(before.keys ?? [], after.keys ?? []) }),
    ...(after.streams !== before.streams && {
      streams: recordChanges(before.streams ?? [], after.streams ?? []),
    }),
  };
}

/**
 * Returns the map `changes.number`, made from the map with which the changes were requested. Throws MalformedError if the changes do
 * not apply to it.
 */
export function withChanges(known: ClusterMap, changes: MapChanges): ClusterMap {
  const {
    from,
    number,
    digest,
    clusterId,
    level = FIRST_LEVEL,
    nodes,
    removed,
    groups,
    tables,
  } = changes;
  const before = from === 0 ? EMPTY_MAP : known;
  if (before.number !== from) {
    throw new MalformedError(`changes of the map ${from} do not fit the map ${before.number}`);
  }
  const { keys: old = [] } = before;
  const keys = changes.keys ? withRecordChanges(old, changes.keys) : old;
  const streams = changes.streams
    ? withRecordChanges(before.streams ?? [], changes.streams)
    : before.streams;
  return {
    number,
    digest,
    clusterId,
    level,
    ...optionalsOf(changes),
    nodes: nodes ?? before.nodes,
    removed: removed ?? before.removed,
    groups: withRecordChanges(before.groups, groups),
    tables: withTableChanges(before.tables, tables),
    ...(keys.length > 0 && { keys }),
    ...(streams && streams.length > 0 && { streams }),
  };
}

/** These members are left out unless they are set, so that older builds find what they would write themselves. */
export function optionalsOf({
  backgroundLimit,
  leaderZone,
  replicationFactor,
  clockLags,
  backups,
  requiresKeys,
  endedSecrets,
}: Pick<
  ClusterMap,
  | 'backgroundLimit'
  | 'leaderZone'
  | 'replicationFactor'
  | 'clockLags'
  | 'backups'
  | 'requiresKeys'
  | 'endedSecrets'
>) {
  return {
    ...(backgroundLimit !== undefined && { backgroundLimit }),
    ...(leaderZone !== undefined && { leaderZone }),
    ...(replicationFactor && { replicationFactor }),
    ...(clockLags && { clockLags }),
    ...(backups && { backups }),
    ...(requiresKeys && { requiresKeys }),
    ...(endedSecrets && { endedSecrets }),
  };
}

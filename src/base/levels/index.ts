/**
 * A level names the formats and requests that all nodes of a cluster know (V2). Only the previous release runs beside this build, so that
 * the code asks about nothing but the {@link FEATURES} which that release lacks. A release adds at most one level, and the next one raises
 * the floor to it and empties the table. The rules for applying an entry stay for ever, and are in `state/rules/`.
 */
export type FeatureLevel = number;

/** The level of the previous release. Below it, a group only replays its log and raises its level, and a node serves nothing (V5). */
export const FLOOR_LEVEL: FeatureLevel = 9;
export const NEWEST_LEVEL: FeatureLevel = 10;

/** Each feature has its first level and a description. */
export const FEATURES = {
  'full-streams': [10, 'nodes tell each other which streams have used up their share of a disk'],
  'required-keys': [10, 'the cluster remembers that it requires access keys'],
  'ended-secrets': [
    10,
    'the cluster remembers revoked and rotated secrets, so that no restore revives them',
  ],
  'bucket-terms': [
    10,
    '`S3BucketOwner`, `S3SseAlgorithm` and `S3SseKmsKeyId` of exports and imports',
  ],
  'partial-exports': [10, 'incremental and filtered exports'],
  undo: [10, '`flotilla undo`, whose writes have the whole item as their condition'],
  'voter-sets': [10, '`doctor` knows which hosts may stop while groups change their members'],
  'guarded-drains': [10, 'a drain waits while the replicas that would remain have no majority'],
  'store-handovers': [10, 'a node that cannot use the backup store lets others copy its shards'],
  'indexes-at-once': [10, 'a write to a local cluster changes the indexes in its group at once'],
  'request-traces': [
    10,
    '`flotilla requests`, for which a leader says where the time of a request went',
  ],
} as const satisfies Record<string, readonly [FeatureLevel, string]>;

export type Feature = keyof typeof FEATURES;

/** The first level that has the feature. */
export function levelFor(feature: Feature): FeatureLevel {
  return FEATURES[feature][0];
}

export function supports(level: FeatureLevel, feature: Feature): boolean {
  return level >= FEATURES[feature][0];
}

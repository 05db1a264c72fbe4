/**
 * A level names the formats and requests that all nodes of a cluster know (V2). Only the previous release runs beside this build, so that
 * the code asks about nothing but the {@link FEATURES} which that release lacks. A release adds at most one level, and the next one raises
 * the floor to it and empties the table. The rules for applying an entry stay for ever, and are in `state/rules/`.
 */
export type FeatureLevel = number;

/** The level of the previous release. Below it, a group only replays its log and raises its level, and a node serves nothing (V5). */
export const FLOOR_LEVEL: FeatureLevel = 11;
export const NEWEST_LEVEL: FeatureLevel = 12;

/** Each feature has its first level and a description. */
export const FEATURES = {
  'exact-principals': [12, 'policies tell sessions and claims apart, and trust is bound to keys'],
  'recorded-rights': [12, 'the backup store has the newest rights of keys and tables'],
  'usage-records': [12, 'a node answers for the records of its usage'],
  mandates: [12, 'a restore ends when its caller loses the right to it'],
  'statement-batches': [12, 'the writes of a batch of statements share commands'],
  'dropped-archives': [12, 'the archive of a deleted table can be deleted before it expires'],
  'listed-items': [12, 'the pages of an archive have the items of an instant, and serve feeds'],
} as const satisfies Record<string, readonly [FeatureLevel, string]>;

export type Feature = keyof typeof FEATURES;

/** The first level that has the feature. */
export function levelFor(feature: Feature): FeatureLevel {
  return FEATURES[feature][0];
}

export function supports(level: FeatureLevel, feature: Feature): boolean {
  return level >= FEATURES[feature][0];
}

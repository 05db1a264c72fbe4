/** Only histories of level 6 have items that are due at a time, and copies with several passes. */
export const LEVEL_6_RULES = [
  'an early expiry is deferred',
  'a gap during a copy adds a pass',
] as const;

/** The rules of the protocol between regions. A history can be run without one of them, to show that it is needed. */
export const RULES = [
  ...LEVEL_6_RULES,
  'a tie is decided alike everywhere',
  'a write is stamped above what it replaces',
  'a write is stamped above the closed timestamp',
  'a write that changes nothing is stamped',
  'the deletion of an absent key leaves a tombstone',
  'a newer deletion raises a tombstone',
  'expiry keeps the stamp of the item',
  'the tombstone of an expiry has a date of its own',
  'a locked item takes no change',
  'a gap is recorded as a copy before the position moves',
  'a copy has the tombstones',
  'a copy waits until the shard has the feeds of the map',
  'a copy counts only for its own attempt',
  'delivered waits for the feed',
  'delivered stands still during a copy',
  'the floor is the lowest complete of all members',
  'a change at or below the floor is dropped',
  'a new replica has no floor',
  'a change of members takes delivered back',
  'a report for other members is ignored',
  'the others copy to each other after a removal',
  'a new replica closes a timestamp above every complete',
  'a new replica needs an active member',
  'only the member that added an unknown replica accepts its reports',
] as const;

export type Rule = (typeof RULES)[number];

/** What a history can do wrong. */
export type Violation =
  | 'replicas differ'
  | 'a write is lost'
  | 'an old version returns'
  | 'a commit overwrites what it has not seen'
  | 'a live item expires'
  | 'no rest';

/**
 * Places in the code where a simulator can make rare events happen often, like FoundationDB's BUGGIFY. Each of these events can
 * also happen in production and must do no harm.
 */
export const BUGGIFY_SITES = [
  'log: one step a batch',
  'group: apply one entry a turn',
  'group: flush early',
  'group: keep nothing for followers',
  'group: keep nothing in memory',
  'group: a late flush',
  'group: a wrong bit in a snapshot',
  'group: stand out of turn',
  'group: stand in a change',
  'node: lead elsewhere',
  'node: refuse a command',
  'node: a map is late',
  'node: no map comes for a while',
  'node: a map is late on the disk',
  'node: replicas open late',
  'jobs: a small step',
  'jobs: a small part',
  'jobs: a late part',
  'jobs: a late purge',
  'jobs: a late expiry',
  'link: lose a frame',
  'link: a message of Raft comes twice',
  'link: a message of Raft comes late',
  'link: break the connection',
  'link: quiet in a small cluster',
  'router: miss the answer',
  'router: tell the controller again',
  'node: ask by way of another',
  'node: a slice comes late',
  'node: a global index is behind',
  'jobs: an entry of an index comes late',
  'jobs: an index is not waited for',
  'router: a prepare comes late',
  'router: a transaction does not wait',
  'router: a transaction is left unsettled',
  'router: a read takes locks',
  'node: a transaction is recovered early',
  'router: a read of a transaction comes late',
  'router: a commit comes late',
  'node: a read waits long for its turn',
  'router: items are prepared singly',
  'group: the node is busy',
  'jobs: changes for indexes are gathered',
  'jobs: all work of the archive is shared',
  'jobs: a task of the archive is late',
  'controller: reports are gathered',
  'controller: maps are gathered',
  'controller: small messages',
  'node: the roster counts as large',
  'jobs: every table counts as wide',
  'node: a write changes indexes at once',
  'workers: a worker is late',
  'workers: a worker dies',
] as const;

export type BuggifySite = (typeof BUGGIFY_SITES)[number];

/** Returns whether the event of this place happens now. */
export type Buggify = (site: BuggifySite) => boolean;

/** The function for production: the events are never forced. */
export const NEVER: Buggify = () => false;

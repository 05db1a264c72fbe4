import type { Mutant } from './mutant.ts';

const model = {
  file: 'test/state/controller/map-pieces.test.ts',
  name: 'batches, pages and deltas',
};
const file = 'test/worlds/map-pieces.test.ts';

/** Mistakes in the way in which a map changes in pieces. */
export const PIECE_MUTANTS: readonly Mutant[] = [
  {
    name: 'a delta leaves out the pieces that are gone',
    rule: 'C17',
    file: 'state/controller/maps/recent-maps.ts',
    from: 'lists.push([name, [...changed.map(keyOfPiece), ...gone]]);',
    to: 'lists.push([name, [...changed.map(keyOfPiece), ...gone.slice(0, 0)]]);',
    test: model,
  },
  {
    name: 'a page stays when the piece that began it is gone',
    rule: 'C17',
    file: 'state/controller/maps/stored-pages.ts',
    from: '[...pagesAt(before, keys), ...pagesAt(after, keys)]',
    to: '[...pagesAt(before, []), ...pagesAt(after, keys)]',
    test: model,
  },
  {
    name: 'a record that was stored whole loses its unchanged pieces when it is converted',
    rule: 'C17',
    file: 'state/controller/maps/stored-map.ts',
    from: 'whole.delete(id) ? undefined : recordWith(old, id);',
    to: 'recordWith(old, id);',
    test: model,
  },
  {
    name: 'a copy that an older level has begun loses its parts',
    rule: 'C17',
    file: 'state/controller/backups/copied-parts.ts',
    from: '?? []) : copy.parts;',
    to: '?? []) : [];',
    test: { file: 'test/state/transcripts.test.ts', name: 'each entry has the result' },
  },
  {
    name: 'the end of a stream looks only at the shards that have changed',
    rule: 'Y4',
    file: 'state/controller/tables/streams.ts',
    from: 'changes && isWanted === isStreamEnabled(stream) && ',
    to: 'changes && ',
    test: model,
  },
  {
    name: 'a revoked key waits for a gathered map',
    rule: 'C17',
    file: 'cluster/node/controller/map-watchers.ts',
    from: 'before.keys !== after.keys ||',
    to: '',
    test: { file, name: 'reach a watcher at once' },
  },
  {
    name: 'the last map of a burst is never sent',
    rule: 'C17',
    file: 'cluster/node/controller/map-watchers.ts',
    from: 'else if (!this.#isScheduled) {',
    to: 'else if (this.#isScheduled) {',
    test: { file, name: 'reach a watcher at once' },
  },
  {
    name: 'a long delta is forgotten when its request has timed out',
    rule: 'C17',
    file: 'cluster/node/controller/controller-requests.ts',
    from: 'const known = this.#fetched ?? map();',
    to: 'const known = map();',
    test: { file, name: 'take longer than any request may' },
  },
  {
    name: 'a roster is read without its changes',
    rule: 'C6',
    file: 'cluster/node/records/roster.ts',
    from: 'if (!stored?.hasChanges) return stored;',
    to: 'if (!stored || stored.hasChanges) return stored;',
    test: { file, name: 'opens the new replicas' },
  },
  {
    name: "a large roster is not written for the node's own groups",
    rule: 'C6',
    file: 'cluster/node/hosting/replicas.ts',
    from: 'isRestSame && !changed.some(isOwn)',
    to: 'isRestSame',
    test: { file, name: 'opens the new replicas' },
  },
  {
    name: 'the review of a wide table ends after its first turn',
    rule: 'C17',
    file: 'cluster/jobs/shards/shard-reconciler.ts',
    from: 'if (!next) {',
    to: 'if (!next || from === FIRST_HASH) {',
    test: { file, name: 'a change of a whole table' },
  },
];

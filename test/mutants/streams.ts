import type { Mutant } from './mutant.ts';

/** These are looked for in worlds that have streams. */
export const STREAM_MUTANTS: readonly Mutant[] = [
  {
    name: 'streams: a delete leaves no record',
    rule: 'Y1',
    file: 'state/store/item-change.ts',
    from: 'if (shard.settings.stream) this.#journal(',
    to: 'if (shard.settings.stream && next) this.#journal(',
  },
  {
    name: 'streams: a shard ends after a page, although it has more records',
    rule: 'Y3',
    file: 'api/dynamodb/operations/get-records.ts',
    from: 'page.isClosed && reached >= page.last;',
    to: 'page.isClosed;',
  },
  {
    name: 'streams: a child does not name its parent',
    rule: 'Y3',
    file: 'state/controller/tables/streams.ts',
    from: 'parent: parent && refOf(parent)',
    to: 'parent: undefined',
  },
  {
    name: 'streams: a flush leaves out the newest records',
    rule: 'Y1',
    file: 'state/store/journal/journal.ts',
    from: '    this.#positions += 1;\n    this.#changed.add(segment);\n',
    to: '    this.#positions += 1;\n',
  },
];

/** These are looked for in worlds whose streams are trimmed by size. */
export const STREAM_LOSS_MUTANTS: readonly Mutant[] = [
  {
    name: 'streams: a full disk takes no deletes with records',
    test: { file: 'test/worlds/freed-disks.test.ts', name: 'becomes writable again' },
    rule: 'Y5',
    file: 'cluster/node/hosting/disk-space-monitor.ts',
    from: '    if (!this.#streams.isAnyFull) return false;',
    to: '    if (this.isFull || !this.#streams.isAnyFull) return this.isFull;',
  },
  {
    name: 'streams: deletes with old images use up the reserve',
    test: { file: 'test/worlds/freed-disks.test.ts', name: 'becomes writable again' },
    rule: 'L4',
    file: 'cluster/node/hosting/disk-space-monitor.ts',
    from: 'if (isDelete && hasOldImages && this.#options.states.reserve.isHalfUsed) return true;',
    to: 'if (isDelete) return false;',
  },
  {
    name: 'streams: a parent keeps records that are older than what its child has lost',
    rule: 'Y5',
    file: 'api/dynamodb/streams/descendants.ts',
    from: 'return bounds.trimmed > 0;',
    to: 'return false;',
  },
  {
    name: 'streams: a reader that is overtaken goes on without an error',
    rule: 'Y5',
    file: 'api/dynamodb/operations/get-records.ts',
    from: `  if (after !== undefined && after < page.trimmed) throw trimmedError();
  // Even an empty page pins the position, so that a reader gets an error if later trimming overtakes it (Y5).
  const reached = page.records.at(-1)?.position ?? after ?? page.trimmed;`,
    to: '  const reached = page.records.at(-1)?.position ?? Math.max(after ?? 0, page.trimmed);',
  },
  {
    name: 'streams: a replica that is behind returns an empty page',
    rule: 'Y6',
    file: 'cluster/router/streams/segment-request.ts',
    from: 'if (this.#read.consistent && !this.#hasLeft) return',
    to: 'if (!this.#hasLeft) return',
  },
];

import type { Mutant } from './mutant.ts';

/** These are looked for in worlds that have streams. */
export const STREAM_MUTANTS: readonly Mutant[] = [
  {
    name: 'streams: a delete leaves no record',
    rule: 'Y1',
    file: 'store/item-change.ts',
    from: 'if (shard.settings.stream) this.#journal(',
    to: 'if (shard.settings.stream && next) this.#journal(',
  },
  {
    name: 'streams: a shard ends after a page, although it has more records',
    rule: 'Y3',
    file: 'dynamodb/operations/get-records.ts',
    from: 'page.isClosed && reached >= page.last;',
    to: 'page.isClosed;',
  },
  {
    name: 'streams: a child does not name its parent',
    rule: 'Y3',
    file: 'controller/streams.ts',
    from: 'parent: parent && refOf(parent)',
    to: 'parent: undefined',
  },
  {
    name: 'streams: a flush leaves out the newest records',
    rule: 'Y1',
    file: 'store/journal/journal.ts',
    from: '    this.#positions += 1;\n    this.#changed.add(segment);\n',
    to: '    this.#positions += 1;\n',
  },
];

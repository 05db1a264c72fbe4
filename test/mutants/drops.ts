import type { Mutant } from './mutant.ts';

const model = { file: 'test/storage/engine/range-tombstones.test.ts', name: 'in memory' };
const file = 'test/worlds/table-drops.test.ts';

/** Mistakes in the deletion of tables. */
export const DROP_MUTANTS: readonly Mutant[] = [
  {
    name: 'a group drops the neighbouring table',
    rule: 'K7',
    file: 'state/store/commands/drop-table.ts',
    from: 'rangeTombstone(tablePrefix(id), items)',
    to: 'rangeTombstone(tablePrefix(id - 1), items)',
    test: { file, name: 'leaves nothing' },
  },
  {
    name: 'records are deleted before their range tombstone is flushed',
    rule: 'E14',
    file: 'storage/engine/replica-state.ts',
    from: 'this.#tombstones.note(write, this.#active);',
    to: 'this.#tombstones.note(write, this.#active); this.#tombstones.onFlushed(this.#active);',
    test: model,
  },
  {
    name: 'records are deleted while an older view needs them',
    rule: 'E14',
    file: 'storage/engine/replica-state.ts',
    from: 'this.#snapshots.size === 0 && ',
    to: '',
    test: { file: model.file, name: 'a view keeps its records' },
  },
  {
    name: 'a recovery brings a dropped table back',
    rule: 'K7',
    file: 'state/controller/rebuild/rebuild-tables.ts',
    from: 'else if (this.#dropped.has(table.id)) this.#leaveOut(table);',
    to: '',
    test: { file: 'test/worlds/recovery.test.ts', name: 'stays deleted' },
  },
];

import { recordAgainstFirst } from './harness/alternate.ts';
import { fillIndexedTables, type IndexedTable } from './harness/indexed-tables.ts';
import { WRK } from './harness/needs.ts';
import { namesOf, someOf } from './harness/options.ts';
import { median } from './harness/ratios.ts';
import { inRounds } from './harness/rounds.ts';
import { PUBLISH, SERVERS, TIMING } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { withCost } from './load/cost.ts';
import { startFlotilla } from './systems/flotilla.ts';

const CONNECTIONS = 66;
/** The rate with one index that is required, and the one that is aimed at, as parts of the rate without. */
const ONE_INDEX = { must: 0.6, aim: 0.7 };

/** The tables of each row. The others are compared with the first one. */
const ROWS = {
  count: () => [
    { name: 'no index', indexed: [] },
    { name: 'one index', indexed: ['a'] },
    { name: 'three indexes', indexed: ['a', 'b', 'c'] },
  ],
  large: (items: number) => [
    { name: 'one index, small', indexed: ['a'] },
    { name: 'one index, large', items, indexed: ['a'] },
  ],
  'one-key': () => [
    { name: 'new items, spread keys', items: 1, adds: true, indexed: ['a'] },
    { name: 'new items, one key', items: 1, adds: true, indexed: ['a'], values: 1 },
  ],
} satisfies Record<string, (items: number) => IndexedTable[]>;

const DEFAULTS = {
  rows: someOf(namesOf(ROWS)),
  keys: 10_000,
  large: 1_000_000,
  ...TIMING,
  seconds: 5,
  ...PUBLISH,
  ...SERVERS,
};

export const indexes: Scenario<typeof DEFAULTS> = {
  about:
    'Small writes with global indexes. The rows vary their number, the size of the table, and whether all items have one key in the index.',
  defaults: DEFAULTS,
  tiny: ['--rows count --keys 500 --seconds 1 --rounds 1 --warm-up 1'],
  needs: [WRK],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, keys, large, rounds, seconds } = run.options;
  const settings = { table: 'bench', keys, valueBytes: 256, directory: run.directory };
  const cluster = await startFlotilla(settings, run.build());
  for (const row of rows) {
    const tables = await fillIndexedTables(settings, cluster, ROWS[row](large));
    await run.warmUp(tables, (table, length) => table.load('put', CONNECTIONS, length));
    const all = await inRounds(tables, rounds, (table) =>
      withCost(table.pids, () => table.load('put', CONNECTIONS, seconds)),
    );
    const [, withOne = []] = recordAgainstFirst(
      run,
      tables.map(({ name }) => name),
      all,
    );
    const { must, aim } = ONE_INDEX;
    if (row === 'count')
      run.targets.atLeast(`one index ÷ none (aim ${aim})`, median(withOne), must, '', 2);
  }
}

import { figuresIn } from './harness/comparison.ts';
import { fillIndexedTables, type IndexedTable } from './harness/indexed-tables.ts';
import { GO } from './harness/needs.ts';
import { namesOf, someOf } from './harness/options.ts';
import { meanRatio } from './harness/ratios.ts';
import { PUBLISH, SERVERS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { LONG_TURN_MS } from './harness/turns.ts';
import type { Load } from './harness/work.ts';
import { connectEach } from './load/driver.ts';
import { RATE } from './report/report.ts';
import { startFlotilla } from './systems/flotilla.ts';

const LOAD: Load = { action: 'put', connections: 66 };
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
  ...TURNS,
  ...PUBLISH,
  ...SERVERS,
};

export const indexes: Scenario<typeof DEFAULTS> = {
  about:
    'Small writes with global indexes. The rows vary their number, the size of the table, and whether all items have one key in the index.',
  defaults: DEFAULTS,
  tiny: ['--rows count --keys 500 --seconds 1 --rounds 1 --warm-up 1'],
  needs: [GO],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, keys, large } = run.options;
  const settings = { table: 'bench', keys, valueBytes: 256, directory: run.directory };
  const cluster = await startFlotilla(settings, run.build());
  for (const row of rows) {
    const tables = await fillIndexedTables(settings, cluster, ROWS[row](large));
    await using players = await connectEach(tables, (table) => table.connect(LOAD));
    await run.warmUp(players);
    const [first, second] = await run.againstFirst(players, { turnMs: LONG_TURN_MS });
    const ratio = meanRatio(figuresIn(RATE, second), figuresIn(RATE, first));
    const { must, aim } = ONE_INDEX;
    if (row === 'count') run.targets.atLeast(`one index ÷ none (aim ${aim})`, ratio, must, '', 2);
  }
}

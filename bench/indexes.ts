/** What global indexes cost the small writes of a table on three nodes. Every write gives new values to the indexed attributes. */

import { compare } from './harness/alternate.ts';
import {
  BY_NUMBER_OF_INDEXES,
  fillIndexedTables,
  type IndexedTable,
} from './harness/indexed-tables.ts';
import type { Result } from './harness/results.ts';
import { Run, SERVERS, TIMING } from './harness/run.ts';
import { printHeader } from './harness/tables.ts';
import { printVerdicts } from './harness/verdict.ts';
import { startFlotilla } from './systems/flotilla.ts';
import { WRK } from './systems/rivals.ts';

const WRITES = { action: 'put', connections: 66 } as const;
const VALUE_BYTES = 256;

const run = new Run({
  name: 'indexes',
  options: { keys: 10_000, large: 1_000_000, ...TIMING, seconds: 5, ...SERVERS },
  tools: [WRK],
});
const { keys, large } = run.options;

/** The tables of each comparison. */
const COMPARISONS: readonly (readonly IndexedTable[])[] = [
  [...BY_NUMBER_OF_INDEXES, { name: 'one index, large', items: large, indexed: ['a'] }],
  [
    { name: 'new items, one key', items: 1, adds: true, indexed: ['a'], values: 1 },
    { name: 'spread keys', items: 1, adds: true, indexed: ['a'] },
  ],
];

const settings = { table: 'bench', keys, valueBytes: VALUE_BYTES, directory: run.directory };
const cluster = await startFlotilla(settings, run.build());
const results: Result[] = [];
for (const tables of COMPARISONS) {
  const systems = await fillIndexedTables(settings, cluster, tables);
  printHeader();
  results.push(await compare(systems, WRITES, run.options));
}
printVerdicts(results);
await run.finish();

/**
 * `npx tsx bench/indexes.ts [--seconds 5] [--rounds 5] [--keys 10000] [--large 1000000] [--data DIR] [--port N]` measures what global
 * indexes cost the writes of a table, on three nodes. Every write gives new values to the attributes that are indexed. Each round loads
 * the tables in turn, so that the ratios of its figures hold although the speed of a machine changes. It needs wrk.
 */
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { compare } from './harness/alternate.ts';
import {
  BY_NUMBER_OF_INDEXES,
  fillIndexedTables,
  type IndexedTable,
} from './harness/indexed-tables.ts';
import { giveUp, requireTools, run } from './harness/processes.ts';
import type { Result } from './harness/results.ts';
import { makeDirectory } from './harness/settings.ts';
import { printHeader } from './harness/tables.ts';
import { printVerdicts } from './harness/verdict.ts';
import { startFlotilla } from './systems/flotilla.ts';

const TREE = join(import.meta.dirname, '..');
const WRITES = { action: 'put', connections: 66 } as const;
const VALUE_BYTES = 256;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '5' },
    rounds: { type: 'string', default: '5' },
    keys: { type: 'string', default: '10000' },
    large: { type: 'string', default: '1000000' },
    data: { type: 'string', default: tmpdir() },
    port: { type: 'string', default: '9600' },
  },
});
const numbers = [values.seconds, values.rounds, values.keys, values.large, values.port].map(Number);
if (!numbers.every((one) => Number.isSafeInteger(one) && one > 0)) {
  giveUp('--seconds, --rounds, --keys, --large and --port are whole numbers');
}
const [seconds, rounds, keys, large, port] = numbers as [number, number, number, number, number];

/** The tables of each comparison. */
const COMPARISONS: readonly (readonly IndexedTable[])[] = [
  [...BY_NUMBER_OF_INDEXES, { name: 'one index, large', items: large, indexed: ['a'] }],
  [
    { name: 'new items, one key', items: 1, adds: true, indexed: ['a'], values: 1 },
    { name: 'spread keys', items: 1, adds: true, indexed: ['a'] },
  ],
];

requireTools([{ command: 'wrk', install: 'wrk' }]);
await run('npm', ['run', '--silent', 'build'], {}, TREE);
console.log(`${cpus().length} cores (${cpus()[0]?.model}), Node ${process.version}`);
const settings = {
  table: 'bench',
  keys,
  valueBytes: VALUE_BYTES,
  directory: makeDirectory(values.data),
};
const cluster = await startFlotilla(settings, { name: 'Flotilla', tree: TREE, firstPort: port });
const results: Result[] = [];
for (const tables of COMPARISONS) {
  const systems = await fillIndexedTables(settings, cluster, tables);
  printHeader();
  results.push(await compare(systems, WRITES, { seconds, rounds }));
}
printVerdicts(results);
process.exit();

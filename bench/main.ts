/** `npm run bench -- NAME [options]` runs one benchmark. README.md explains them, and `harness/run.ts` has what they share. */
import { giveUp } from './harness/processes.ts';

/** The module of each benchmark, and what it measures. */
const BENCHMARKS: Readonly<Record<string, readonly [module: string, about: string]>> = {
  requests: ['requests', 'small writes and reads, also beside other systems (the default)'],
  reads: ['reads', 'Scan, Query and GetItem of items as applications have them'],
  writes: ['writes', 'writes of such items to tables with indexes, a stream and recovery'],
  bulk: [
    'bulk/bulk',
    'work on whole tables: import, backup, restore, a new index, a replaced node',
  ],
  'bulk-large': ['bulk/large/large', 'the life of a table that is much larger than the memory'],
  disk: ['disk', 'the disk space of items and streams'],
  vectors: ['vectors', 'vector search'],
  transactions: ['transactions', 'transactions of several sizes beside single writes'],
  indexes: ['indexes', 'small writes with global indexes'],
  'index-waits': ['index-waits', 'the cost of --wait-for-indexes'],
  streams: ['streams', 'small writes with a stream, and the delay of its records'],
  protection: ['protection', 'the cost of authentication and TLS'],
  steady: ['steady', 'writes at an even, moderate rate, with and without indexes, beside etcd'],
  counts: ['counts/counts', 'system calls, frames, log writes and allocated bytes of a request'],
  extremes: ['extremes/extremes', 'extreme items and requests at the sizes n and 10 n'],
  growth: ['growth', 'how costs grow with items, tables, shards and age'],
  'idle-groups': ['idle-groups', 'thousands of groups without work'],
  'scale-out': [
    'scale-out',
    '3, 6 and 12 nodes with equal shares of a core, with and without routing',
  ],
  start: ['start', 'the import of the library and the start of a node, beside dynalite'],
  api: ['api', 'the API without a cluster'],
  http: ['http', 'the HTTP server alone'],
  encoding: ['encoding', 'both forms of an item'],
  store: ['store', 'the state machine alone'],
  engine: ['engine', 'the log and the engine alone'],
  sim: ['sim', 'the speed of the simulator'],
  report: ['report/measure', 'the comparisons with etcd and MongoDB in the manual'],
  regenerate: ['report/regenerate', "writes the manual's tables from docs/benchmarks.json"],
};
/** These names can also be written as options, such as `--report`. */
const ALIASES = ['vectors', 'transactions', 'counts', 'extremes', 'report', 'regenerate'];

const USAGE = [
  'npm run bench -- NAME [options]; NAME --help lists the options',
  ...Object.entries(BENCHMARKS).map(([name, [, about]]) => `  ${name.padEnd(14)}${about}`),
].join('\n');

/** Removes the benchmark's name from the arguments. */
function takeName(args: string[]): string {
  if (args[2]?.startsWith('-') === false) return args.splice(2, 1).join();
  const alias = ALIASES.find((name) => args.includes(`--${name}`));
  if (alias) args.splice(args.indexOf(`--${alias}`), 1);
  return alias ?? (args.includes('--shape') ? 'reads' : 'requests');
}

if (process.argv[2] === '--help') console.log(USAGE);
else {
  const name = takeName(process.argv);
  const [module] = BENCHMARKS[name] ?? giveUp(`there is no benchmark ${name}\n${USAGE}`);
  await import(`./${module}.ts`);
}

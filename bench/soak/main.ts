/**
 * `npm run soak -- SCENARIO` shows on real processes that the database keeps its promises in faults, overload and long runs. With `--hours`
 * or `--seeds`, it simulates worlds instead. README.md explains both.
 */
import { main } from '../harness/command.ts';
import { EXIT } from '../harness/exit-codes.ts';
import { refuse } from '../harness/processes.ts';
import { worlds } from './worlds.ts';

const WORLDS = `
npm run soak -- --hours H, or --seeds N [--from 1] [--minutes 1] [--keep FILE] [--released | --transactions | --regions]
  simulates worlds with all faults, and keeps those that fail; docs/internals/testing.md has all kinds of worlds`;

if (process.argv.some((argument) => /^--(hours|seeds)\b/.test(argument)))
  process.exit((await worlds()) ? 0 : EXIT.failed);
if (process.platform !== 'linux') refuse('the figures of processes are read from /proc');
await main((await import('./suite.ts')).SOAK, WORLDS);

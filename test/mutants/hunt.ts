/** Runs worlds of the simulator as it was built to the directory named, from a seed on, until one of them is not clean. */

import { built } from '../../bench/harness/built.ts';
import type { Drawn } from '../../src/sim/index.ts';
import { TRANSACTING } from '../support/transacting.ts';

const [directory = '', nodes = '3', seeds = '1', from = '1', kind = 'any'] = process.argv.slice(2);
const { nodeHost, runWorld, runOutsideWorld } = await built(directory);

const KINDS: Readonly<Record<string, Partial<Drawn>>> = {
  large: { hasLargeItems: true, beginsOld: false },
  transactions: TRANSACTING,
  expiry: {
    expiringPerSecond: 30,
    operationsPerSecond: 10,
    hasLargeItems: false,
    beginsOld: false,
  },
  streams: { streams: 'switched', hasLargeItems: false, beginsOld: false },
  'stream-losses': {
    streams: 'from-the-start',
    journalBytes: 30_000,
    journalBytesMin: 8_000,
    journalBlockBytes: 300,
    operationsPerSecond: 30,
    storeMoods: undefined,
    hasLargeItems: false,
    beginsOld: false,
    endsInDisaster: false,
  },
  backups: {
    storeMoods: ['slow', 'flaky'],
    hasLargeItems: false,
    beginsOld: false,
    clients: 2,
    operationsPerSecond: 10,
    endsInDisaster: false,
  },
};

// Whatever is thrown outside of a process of the world is found, too.
let current = 0;
const found = (what: string) => {
  console.log(`found ${current} ${what.split('\n')[0]?.replaceAll('|', '/').slice(0, 160)}`);
  process.exit(0);
};
process.on('unhandledRejection', (error) => found(`crash: ${String(error)}`));
process.on('uncaughtException', (error) => found(`crash: ${String(error)}`));
for (current = Number(from); current < Number(from) + Number(seeds); current++) {
  const options = { seed: current, nodes: Number(nodes), minutes: 1, host: nodeHost() };
  const { outcome, wrong } = await (kind === 'outside'
    ? runOutsideWorld(options)
    : runWorld({ ...options, drawn: KINDS[kind] ?? {} }));
  if (outcome !== 'clean') found(`${outcome}: ${wrong[0]}`);
}

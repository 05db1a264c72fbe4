/** Runs worlds of the simulator as it was built to the directory named, from a seed on, until one of them is not clean. */

import { built } from '../../bench/harness/built.ts';
import { WORLDS, type WorldKind } from './worlds.ts';

const [directory = '', nodes = '3', seeds = '1', from = '1', kind = 'any'] = process.argv.slice(2);
const { nodeHost, runWorld, runOutsideWorld, runRegionWorld } = await built(directory);

// Whatever is thrown outside of a process of the world is found, too.
let current = 0;
const found = (what: string) => {
  console.log(`found ${current} ${what.split('\n')[0]?.replaceAll('|', '/').slice(0, 160)}`);
  process.exit(0);
};
process.on('unhandledRejection', (error) => found(`crash: ${String(error)}`));
process.on('uncaughtException', (error) => found(`crash: ${String(error)}`));
for (current = Number(from); current < Number(from) + Number(seeds); current++) {
  if (kind === 'regions') {
    const [fault] = (await runRegionWorld(current, nodeHost())).faults;
    if (fault !== undefined) found(fault);
    continue;
  }
  const options = { seed: current, nodes: Number(nodes), minutes: 1, host: nodeHost() };
  const { outcome, wrong } = await (kind === 'outside'
    ? runOutsideWorld(options)
    : runWorld({ ...options, drawn: WORLDS[kind as WorldKind] }));
  if (outcome !== 'clean') found(`${outcome}: ${wrong[0]}`);
}

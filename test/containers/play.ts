/** Plays all scenarios, or those that are named, inside the namespaces of `lab/lab.sh`. */
import { backups } from './backups.ts';
import { chart } from './chart.ts';
import { compose, container } from './docker.ts';
import { describe } from './kubernetes.ts';
import { IS_IPV6 } from './places.ts';
import { ipv6 } from './platforms.ts';
import { roles } from './roles.ts';
import { sizes } from './sizes.ts';
import { updates } from './updates.ts';
import {
  manifest,
  release,
  releaseOfHelm3,
  takeover,
  wayBack,
  wayBackOfHelm3,
} from './upgrades.ts';

const SCENARIOS = IS_IPV6
  ? { ipv6 }
  : {
      container,
      compose,
      chart,
      roles,
      updates,
      sizes,
      backups,
      manifest,
      release,
      releaseOfHelm3,
      takeover,
      wayBack,
      wayBackOfHelm3,
    };

const wanted = process.argv.slice(2);
const unknown = wanted.filter((name) => !(name in SCENARIOS));
if (unknown.length > 0)
  throw new Error(`there is no scenario ${unknown}, but ${Object.keys(SCENARIOS).join(', ')}`);

let failed = 0;
for (const [name, play] of Object.entries(SCENARIOS)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  try {
    await play();
    console.log(`passed  ${name}`);
  } catch (error) {
    failed++;
    console.log(`failed  ${name}:`, error, `\n${await describe()}`);
  }
}
process.exit(failed > 0 ? 1 : 0);

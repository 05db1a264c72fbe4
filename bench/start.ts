import { execFileSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { median } from './harness/ratios.ts';
import { inRounds } from './harness/rounds.ts';
import { PUBLISH, TREE } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';

const RATIO_MAX = 2;

/** Each program gets the package as `loaded`. */
const STARTS = {
  flotilla: 'await loaded.startCluster({ nodes: 1 })',
  dynalite:
    "await new Promise((done) => (loaded.default ?? loaded)().listen(0, '127.0.0.1', done))",
};
const LOADS = {
  require: { extension: 'cjs', load: (name: string) => `require('${name}')` },
  import: { extension: 'mjs', load: (name: string) => `await import('${name}')` },
};

const DEFAULTS = { rounds: 15, ...PUBLISH };

export const start: Scenario<typeof DEFAULTS> = {
  about:
    'The time from the import of the library until one node serves, beside dynalite 4. It installs dynalite with npm.',
  defaults: DEFAULTS,
  tiny: ['--rounds 1'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const quiet = ['--no-audit', '--no-fund', '--ignore-scripts', '--silent'];
  execFileSync('npm', ['install', '--prefix', run.directory, ...quiet, 'dynalite@4']);
  symlinkSync(TREE, join(run.directory, 'node_modules/flotilla'));
  for (const [way, { extension, load }] of Object.entries(LOADS)) {
    const systems = Object.entries(STARTS).map(([name, start]) => {
      const file = join(run.directory, `${name}.${extension}`);
      const body = `const began = performance.now(); const loaded = ${load(name)}; ${start};`;
      writeFileSync(
        file,
        `(async () => { ${body} console.log(performance.now() - began); process.exit(); })();`,
      );
      return { name, file };
    });
    const samples = await inRounds(systems, run.options.rounds, ({ file }) =>
      Promise.resolve({ ms: Number(execFileSync(process.execPath, [file], { encoding: 'utf8' })) }),
    );
    run.record(way, systems, samples);
    const [own = 0, other = 0] = samples.map((rounds) => median(rounds.map(({ ms }) => ms)));
    run.targets.atMost(`${way}: time ÷ dynalite`, own / other, RATIO_MAX, '', 2);
  }
}

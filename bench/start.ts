// `npm run build && npx tsx bench/start.ts`: the time from the import of the library to one node in memory that serves, beside the same
// for dynalite. Each measurement has a new process, and the two take turns. dynalite is installed for the run.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const ROUNDS = 15;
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

const project = mkdtempSync(join(tmpdir(), 'flotilla-start-'));
try {
  const quiet = ['--no-audit', '--no-fund', '--ignore-scripts', '--silent'];
  execFileSync('npm', ['install', '--prefix', project, ...quiet, 'dynalite@4']);
  symlinkSync(join(import.meta.dirname, '..'), join(project, 'node_modules/flotilla'));
  console.log(`Node.js ${process.version}, medians of ${ROUNDS} processes`);
  for (const [way, { extension, load }] of Object.entries(LOADS)) {
    const systems = Object.entries(STARTS).map(([name, start]) => {
      const file = join(project, `${name}.${extension}`);
      const body = `const began = performance.now(); const loaded = ${load(name)}; ${start};`;
      writeFileSync(
        file,
        `(async () => { ${body} console.log(performance.now() - began); process.exit(); })();`,
      );
      return { file, times: [] as number[] };
    });
    for (let round = 0; round < ROUNDS; round++) {
      for (const { file, times } of systems) {
        times.push(Number(execFileSync(process.execPath, [file], { encoding: 'utf8' })));
      }
    }
    const [own = 0, other = 0] = systems.map(
      ({ times }) => times.sort((a, b) => a - b)[ROUNDS >> 1],
    );
    const ratio = own / other;
    console.log(
      `${way}: Flotilla ${own.toFixed(0)} ms, dynalite ${other.toFixed(0)} ms, ratio ${ratio.toFixed(2)} (at most ${RATIO_MAX})`,
    );
    if (ratio > RATIO_MAX) process.exitCode = 1;
  }
} finally {
  rmSync(project, { recursive: true });
}

// All that `npm start` needs: the command line and the console. It does nothing if their sources are those of the last build. The command
// line is bundled to a file or two a command, since loading three hundred modules takes half of the time in which a node starts.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { digestOf, filesIn } from './digest.mjs';

const OUTPUT = 'dist/cli';
const STAMP = `${OUTPUT}/.sources`;
const PROGRAMS = [
  'src/cli/main.ts',
  'src/cli/process-main.ts',
  'src/tools/triggers/handler-process.ts',
];

const consoleBuilt = once(
  spawn(process.execPath, ['scripts/build-console.mjs'], { stdio: 'inherit' }),
  'exit',
);

const digest = digestOf([
  ...filesIn('src'),
  ...filesIn('scripts'),
  'package-lock.json',
  'tsconfig.json',
]);
if (!existsSync(STAMP) || readFileSync(STAMP, 'utf8') !== digest) {
  const { bundle, threadSourcesModule } = await import('./bundle.mjs');
  const withThreads = {
    name: 'with-threads',
    setup(bundler) {
      bundler.onLoad({ filter: /lmdb[\\/]thread-sources\.ts$/ }, async () => ({
        contents: await threadSourcesModule(),
      }));
    },
  };
  // `npm run build` has just compiled the modules of the command line into the same folder.
  if (!process.argv.includes('--keep')) rmSync(OUTPUT, { recursive: true, force: true });
  mkdirSync(OUTPUT, { recursive: true });
  await bundle({
    entryPoints: PROGRAMS,
    entryNames: '[name]',
    outdir: OUTPUT,
    format: 'esm',
    splitting: true,
    plugins: [withThreads],
  });
  writeFileSync(STAMP, digest);
}

const [status] = await consoleBuilt;
process.exitCode = status ?? 1;

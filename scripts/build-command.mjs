// All that `npm start` needs: the command line and the console. It does nothing if their sources are those of the last build. The command
// line is bundled to a file or two a command, since loading three hundred modules takes half of the time in which a node starts.
import { chmodSync, copyFileSync, mkdirSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { buildPart } from './dist.mjs';
import { runScript } from './programs.mjs';
import { bundleVendor, withVendor } from './vendor.mjs';

const PROGRAMS = [
  'src/cli/main.ts',
  'src/cli/process-main.ts',
  'src/tools/triggers/handler-process.ts',
];

/** The bundle for `dev` lacks the code that other commands load on demand. */
const withoutOtherCommands = {
  name: 'without-other-commands',
  setup(bundler) {
    bundler.onResolve({ filter: /^\./ }, ({ path, kind, resolveDir }) => {
      if (!resolveDir.startsWith(resolve('src'))) return undefined;
      const file = join(resolveDir, path);
      const isCommand = kind === 'dynamic-import' && file.startsWith(resolve('src/cli'));
      return isCommand && dirname(file) !== resolve('src/cli/dev')
        ? { path, external: true }
        : { path: file, sideEffects: false };
    });
  },
};

const consoleBuilt = runScript('scripts/build-console.mjs');

await buildPart({ name: 'vendor', sources: [] }, (staging) =>
  bundleVendor(join(staging, 'vendor')),
);

await buildPart({ name: 'command', sources: ['src'], hasChunks: true }, async (staging) => {
  const { bundle, bundleCodeCache, programsModule } = await import('./bundle.mjs');
  const withPrograms = {
    name: 'with-programs',
    setup(bundler) {
      bundler.onLoad({ filter: /platform[\\/]programs[\\/]index\.ts$/ }, async () => ({
        contents: await programsModule(),
      }));
    },
  };
  const outdir = join(staging, 'cli');
  mkdirSync(outdir);
  const { inFunctionScope } = await import('./function-scope.mjs');
  // The shared chunks have all that a node runs. Programs may have a top-level `await`.
  const finish = (text, path) =>
    basename(path).startsWith('chunk-') ? inFunctionScope(text) : text;
  await bundle(
    {
      entryPoints: PROGRAMS,
      entryNames: '[name]',
      outdir,
      format: 'esm',
      splitting: true,
      plugins: [withPrograms, withVendor((name) => `../vendor/${name}.mjs`)],
    },
    finish,
  );
  // V8 can keep the compiled code of a script, but not that of modules.
  await bundle({
    entryPoints: ['src/cli/run.ts'],
    outfile: join(outdir, 'dev.cjs'),
    format: 'cjs',
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': '__url' },
    banner: {
      js: "'use strict';\nconst __url = require('node:url').pathToFileURL(__filename).href;",
    },
    minifyWhitespace: true,
    lineLimit: 160,
    plugins: [
      withPrograms,
      withoutOtherCommands,
      withVendor((name) => `../vendor/${name}.cjs`, ['commander', 'smol-toml']),
    ],
    packages: 'bundle',
  });
  await bundleCodeCache(outdir);
  copyFileSync('src/tools/triggers/handler-process.py', join(outdir, 'handler-process.py'));
  // npx makes the file executable only when it first links to it.
  chmodSync(join(outdir, 'main.js'), 0o755);
});

process.exitCode = (await consoleBuilt) ? 0 : 1;

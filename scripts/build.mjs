// `npm run build`: all that ships. That is the modules with their type declarations, what build-command.mjs makes, and the library, which is
// bundled so that it starts quickly.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { transformSync } from 'esbuild';
import { bundle, threadSourcesModule } from './bundle.mjs';

const run = (...args) => once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit');

// The console takes as long as the compiler.
const consoleBuilt = run('scripts/build-console.mjs');
rmSync('dist/cli', { recursive: true, force: true });
const { status } = spawnSync('tsc', ['-p', 'tsconfig.build.json'], { stdio: 'inherit' });
if (status !== 0) process.exit(status ?? 1);
// The compiler has left the module that bundles the engine's threads at run time. What ships has their finished texts.
writeFileSync('dist/platform/lmdb/thread-sources.js', await threadSourcesModule());
await consoleBuilt;
const commandBuilt = run('scripts/build-command.mjs', '--keep');

// The library has no options for TLS, authentication and the audit log, so it never loads what the server imports for them on demand.
const withoutProtection = {
  name: 'without-protection',
  setup(bundler) {
    bundler.onResolve({ filter: /^\..*\.js$/ }, ({ path, kind, resolveDir }) =>
      kind === 'dynamic-import' && path.startsWith('./') && basename(resolveDir) === 'startup'
        ? { path: `./server/startup/${basename(path)}`, external: true }
        : { path: join(resolveDir, path), sideEffects: false },
    );
  },
};
// Triggers have a bundle of their own, which only those who use them have to parse.
const withoutTriggers = {
  name: 'without-triggers',
  setup(bundler) {
    bundler.onResolve({ filter: /^\.\/tools\/triggers\// }, () => ({
      path: './triggers.cjs',
      external: true,
    }));
  },
};
// Jest runs only CommonJS unless it is told otherwise, and refuses `import()`.
for (const [entry, outfile] of [
  ['dist/index.js', 'dist/library.cjs'],
  ['dist/tools/triggers/index.js', 'dist/triggers.cjs'],
]) {
  await bundle({
    entryPoints: [entry],
    outfile,
    format: 'cjs',
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': '__filename' },
    plugins: [withoutTriggers, withoutProtection],
  });
}
// To parse the bundle takes a third of the start. Lines stay short, and functions, classes and public methods keep their names for stack traces.
const compact = { minifyWhitespace: true, minifyIdentifiers: true, lineLimit: 160 };
writeFileSync('dist/library.cjs', transformSync(readFileSync('dist/library.cjs'), compact).code);
// `import` and `require` share the bundle. Node.js scans a CommonJS file for its exports when it is imported, so that file is a small one.
const names = ['startCluster', 'startTrigger'];
const lines = names.map((name) => `exports.${name} = require('./library.cjs').${name};\n`);
writeFileSync('dist/index.cjs', lines.join(''));
writeFileSync('dist/index.mjs', `export { ${names.join(', ')} } from './index.cjs';\n`);
const declarations = ['dist/public-types.d.ts', 'dist/index.d.ts'].map((file) =>
  readFileSync(file, 'utf8'),
);
writeFileSync(
  'dist/index.d.cts',
  declarations.join('').replace(/^.* from '\.\/public-types.*\n/gm, ''),
);

const [commandStatus] = await commandBuilt;
if (commandStatus !== 0) {
  // The tests take this file as the sign of a finished build.
  rmSync('dist/index.js');
  process.exit(commandStatus ?? 1);
}

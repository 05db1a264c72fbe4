import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';

const SOURCE = join(import.meta.dirname, '../src');

/** Bundles for Node.js with esbuild, leaving packages out. `finish` may change the text of each file. */
export async function bundle(options, finish = (text, _path) => text) {
  for (const { path, text } of await bundled(options)) writeFileSync(path, finish(text, path));
}

async function bundled(options) {
  const { outputFiles } = await build({
    allowOverwrite: true,
    write: false,
    bundle: true,
    packages: 'external',
    platform: 'node',
    target: 'node26',
    logLevel: 'warning',
    ...options,
  });
  return outputFiles;
}

/** A bundle gets only the modules whose exports it uses, and not all that their `index.ts` names. */
export const onlyUsed = {
  name: 'only-used',
  setup(bundler) {
    bundler.onResolve({ filter: /^\./ }, ({ path, resolveDir }) => ({
      path: join(resolveDir, path),
      sideEffects: false,
    }));
  },
};

/** Writes the loader of the bundles whose compiled code is kept. */
export function bundleCodeCache(directory) {
  return bundle({
    entryPoints: [join(SOURCE, 'platform/code-cache/index.ts')],
    outfile: join(directory, 'code-cache.cjs'),
    format: 'cjs',
  });
}

/** The programs of threads and workers, each as one text. */
export async function bundlePrograms() {
  const textOf = async (entry, options) => {
    const [{ text }] = await bundled({
      entryPoints: [join(SOURCE, entry)],
      absWorkingDir: SOURCE,
      format: 'cjs',
      plugins: [onlyUsed],
      ...options,
    });
    // Node.js runs the text as a script, whose declarations would be global.
    return `(() => {\n${text}})();`;
  };
  const [writer, reader, worker] = await Promise.all([
    textOf('platform/lmdb/writer-main.ts'),
    textOf('platform/lmdb/reader-main.ts'),
    textOf('server/startup/worker-main.ts', {
      // The module of the port also has the node's side, which the worker leaves out.
      logOverride: { 'empty-import-meta': 'silent' },
      supported: { 'dynamic-import': false },
      packages: 'bundle',
      external: ['@aws-sdk/*', '@smithy/*'],
      minifyWhitespace: true,
      lineLimit: 160,
    }),
  ]);
  const wanted = /require\("(?!node:)([^"]*)/.exec(worker);
  if (wanted) throw new Error(`a worker cannot load the package ${wanted[1]}`);
  return { writer, reader, worker };
}

let programs;

/** What a build has in place of src/platform/programs/index.ts. */
export async function programsModule() {
  programs ??= bundlePrograms();
  return `export const programText = (name) => (${JSON.stringify(await programs)})[name];\n`;
}

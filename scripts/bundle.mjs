import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';

const LMDB = join(import.meta.dirname, '../src/platform/lmdb');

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
    entryPoints: [join(LMDB, '../code-cache/index.ts')],
    outfile: join(directory, 'code-cache.cjs'),
    format: 'cjs',
  });
}

/** The programs of the engine's threads, each as one text. */
export async function bundleThreads() {
  const textOf = async (name) => {
    const [{ text }] = await bundled({
      entryPoints: [join(LMDB, `${name}-main.ts`)],
      absWorkingDir: LMDB,
      format: 'cjs',
      plugins: [onlyUsed],
    });
    // Node.js runs the text as a script, whose declarations would be global.
    return `(() => {\n${text}})();`;
  };
  const [writer, reader] = await Promise.all(['writer', 'reader'].map(textOf));
  return { writer, reader };
}

/** What a build has in place of src/platform/lmdb/thread-sources.ts. */
export async function threadSourcesModule() {
  return `export const threadSources = () => (${JSON.stringify(await bundleThreads())});\n`;
}

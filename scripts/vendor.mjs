// Packages without native code ship as bundles in dist/vendor/, in the versions of package-lock.json. As dependencies, their own
// dependencies would be resolved anew by each installation, perhaps to releases that need a newer Node.js.
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { join } from 'node:path';
import { licensesOf } from './licenses.mjs';

/** The packages of each bundle, in the order in which they are loaded. */
const BUNDLES = {
  'aws-credentials': [
    '@aws-sdk/credential-provider-ini',
    '@aws-sdk/credential-provider-node',
    '@aws-sdk/credential-provider-web-identity',
    '@smithy/core/config',
  ],
  commander: ['commander'],
  jose: ['jose'],
  parquet: [
    'hyparquet',
    'hyparquet/src/assemble.js',
    'hyparquet/src/column.js',
    'hyparquet/src/convert.js',
  ],
  'parquet-writer': ['hyparquet-writer'],
  pino: ['pino'],
  'smol-toml': ['smol-toml'],
  x509: ['reflect-metadata', '@peculiar/x509'],
  yaml: ['yaml'],
};

/** A plugin that redirects imports of these packages to `pathOf(bundle)`, and refuses any other package that an installation lacks. Those of `inlined` stay in the bundle. */
export function withVendor(pathOf, inlined = []) {
  const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  return {
    name: 'with-vendor',
    setup(bundler) {
      bundler.onResolve({ filter: /^[^.]/ }, ({ path, kind }) => {
        if (kind === 'entry-point' || isBuiltin(path) || inlined.includes(path)) return undefined;
        if (path in dependencies) return { path, external: true };
        const name = Object.keys(BUNDLES).find((one) => BUNDLES[one].includes(path));
        if (name) return { path: pathOf(name), external: true };
        return { errors: [{ text: `${path} is neither a dependency nor in scripts/vendor.mjs` }] };
      });
    },
  };
}

/** Writes each bundle as CommonJS, an ES module with its exports, and licenses.txt. */
export async function bundleVendor(directory) {
  const { build } = await import('esbuild');
  const inputs = Object.entries(BUNDLES).map(async ([name, packages]) => {
    const outfile = join(directory, `${name}.cjs`);
    const contents = `module.exports = { ${packages.map((one) => `...require('${one}')`)} };`;
    const { metafile } = await build({
      stdin: { contents, resolveDir: '.' },
      outfile,
      bundle: true,
      platform: 'node',
      target: 'node26',
      // Jest refuses `import()`.
      supported: { 'dynamic-import': false },
      minifyWhitespace: true,
      lineLimit: 160,
      metafile: true,
      logLevel: 'warning',
    });
    const names = Object.keys(createRequire(outfile)(outfile)).filter((one) => one !== 'default');
    writeFileSync(
      join(directory, `${name}.mjs`),
      `import { createRequire } from 'node:module';
export const { ${names.join(', ')} } = createRequire(import.meta.url)('./${name}.cjs');
`,
    );
    return Object.keys(metafile.inputs);
  });
  const files = (await Promise.all(inputs)).flat();
  writeFileSync(join(directory, 'licenses.txt'), licensesOf('Flotilla', files));
}

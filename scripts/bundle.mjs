import { writeFileSync } from 'node:fs';
import { build } from 'esbuild';

/** Bundles for Node.js with esbuild, leaving packages out. */
export async function bundle(options) {
  const { outputFiles } = await build({
    allowOverwrite: true,
    write: false,
    bundle: true,
    packages: 'external',
    platform: 'node',
    target: 'node20',
    logLevel: 'warning',
    ...options,
  });
  // esbuild turns the constants and classes of a module into variables, which V8 cannot fold into the code that uses them. Only constants
  // and classes begin with a capital.
  for (const { path, text } of outputFiles) {
    writeFileSync(path, text.replace(/^var (?=\[?[A-Z][\w, \]]* = )/gm, 'const '));
  }
}

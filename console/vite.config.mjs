import { join } from 'node:path';
import { defineConfig, normalizePath } from 'vite';
import { licensesOf } from '../scripts/licenses.mjs';

const SERVER = normalizePath(join(import.meta.dirname, '../src/'));

export default defineConfig({
  root: import.meta.dirname,
  base: '/_flotilla/console/',
  publicDir: false,
  logLevel: 'warn',
  plugins: [licenses()],
  build: {
    emptyOutDir: true,
    target: 'es2022',
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    // The editor is larger than the default, and is loaded on demand.
    chunkSizeWarningLimit: 600,
    // The entry files of the server's folders name much that the console does not use.
    rolldownOptions: { treeshake: { moduleSideEffects: (id) => !id.startsWith(SERVER) } },
  },
});

/** Writes the license of every package that has code in the bundle to licenses.txt. */
function licenses() {
  return {
    name: 'licenses',
    generateBundle(_options, bundle) {
      const files = Object.values(bundle).flatMap((chunk) => chunk.moduleIds ?? []);
      const source = licensesOf('The console of Flotilla', files);
      this.emitFile({ type: 'asset', fileName: 'licenses.txt', source });
    },
  };
}

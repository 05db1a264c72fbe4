import { join } from 'node:path';
import { defineConfig } from 'vitest/config';

// Runs tests with the build in the directory that MUTANT_BUILD names.
export default defineConfig({
  root: join(import.meta.dirname, '../..'),
  resolve: {
    alias: [
      { find: /^(?:\.\.\/)+src\/(.*)\.ts$/, replacement: `${process.env['MUTANT_BUILD']}/$1.js` },
    ],
  },
  test: {
    include: ['test/**/*.test.ts'],
    server: { deps: { external: [/\/dist\//] } },
    pool: 'threads',
    // A timeout on a busy machine would count as finding the mutant.
    testTimeout: 3_600_000,
    hookTimeout: 3_600_000,
  },
});

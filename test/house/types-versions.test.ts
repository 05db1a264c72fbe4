import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

interface Entry {
  readonly types: string;
  readonly require?: { readonly types: string };
}

// With `module: commonjs`, TypeScript 5 resolves as Node.js 10 did and ignores `exports`. The compiler of this project has no such mode.
test('every entry point has its types for compilers that ignore exports', () => {
  const { exports, types, typesVersions } = JSON.parse(readFileSync('package.json', 'utf8'));
  const wanted = Object.entries<Entry>(exports).map(([path, entry]) => [
    path.replace('./', ''),
    [(entry.require ?? entry).types],
  ]);
  expect({ '.': [types], ...typesVersions?.['*'] }).toEqual(Object.fromEntries(wanted));
});

#!/usr/bin/env node
import { createRequire } from 'node:module';
import type * as CodeCache from '../platform/code-cache/index.ts';
import { nodeVersionRefusal } from '../platform/node-version/index.ts';
import { exitOnSignalsAsInit } from './init-process.ts';

const refusal = nodeVersionRefusal();
if (refusal) {
  console.error(refusal);
  process.exit(1);
}
exitOnSignalsAsInit();
// The commands take a while to load, and a signal may come meanwhile. Tests wait for `dev`, so it has a bundle whose compiled code is kept.
if (process.argv[2] === 'dev') {
  // An import of a module of Node.js would load all that it otherwise loads on demand.
  const require = createRequire(import.meta.url);
  const { loadBundle } = require('./code-cache.cjs') as typeof CodeCache;
  const { exports } = loadBundle(require.resolve('./dev.cjs'));
  await (exports as typeof import('./run.ts')).run();
} else {
  await (await import('./run.ts')).run();
}

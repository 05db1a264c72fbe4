/**
 * Loads a CommonJS bundle with the code that V8 has compiled for it in earlier processes. Parsing and compiling are otherwise half of the
 * start of a local cluster. The cache of Node.js has only the functions that loading a file runs.
 *
 * In: the path of a bundle that has no `import()`. Out: its exports.
 * Promised: code is used only for the very text that it was compiled from, and only from a file that no other user can have written. Without
 * a usable cache, the bundle is compiled as usual.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';

import { runInThisContext, Script } from 'node:vm';
import { clearTimeout, setTimeout } from '../timers/index.ts';
import { readCode, writeCode } from './cache-file.ts';

/** V8 compiles a function when it is first called, so that this many processes add their functions to the cache. */
const RUNS_MAX = 3;
/** A process that has used less processor time, such as one that prints the help, is not among them. In milliseconds. */
const WORK_MS_MIN = 400;
/** By then a process has usually served its first requests. It may later be killed without notice. */
const KEEP_AFTER_MS = 3_000;

export interface Loaded {
  readonly exports: unknown;
  /** Whether V8 has taken code from the cache. */
  readonly isCached: boolean;
  /** Adds what has been compiled so far to the cache. That happens once, at the latest after some seconds or when the process exits. */
  keep(): void;
}

export function loadBundle(path: string, require: NodeJS.Require = createRequire(path)): Loaded {
  // Jest runs each file of tests in a context of its own, whose classes and console the bundle must share.
  const isApart = runInThisContext('Object') !== Object;
  if (isApart || process.versions['bun'] || process.env['NODE_DISABLE_COMPILE_CACHE'])
    return { exports: require(path), isCached: false, keep() {} };

  const began = process.cpuUsage();
  const text = readFileSync(path);
  // V8 itself checks its version and flags, but of the text only the length.
  const digest = createHash('sha256').update(text).digest();
  const cached = readCode(path, digest);
  const source = `(function (exports, require, module, __filename, __dirname) {${text}\n})`;
  const script = new Script(source, { filename: path, cachedData: cached?.code });
  const known = script.cachedDataRejected ? undefined : cached;
  const module = { exports: {} };
  script.runInThisContext()(module.exports, require, module, path, dirname(path));

  const loaded = { exports: module.exports, isCached: known !== undefined };
  const runs = known?.runs ?? 0;
  if (runs >= RUNS_MAX) return { ...loaded, keep() {} };
  let isKept = false;
  const keep = () => {
    if (isKept) return;
    isKept = true;
    clearTimeout(timer);
    process.off('exit', keep);
    const hasWorked = process.cpuUsage(began).user >= 1000 * WORK_MS_MIN;
    if (known && !hasWorked) return;
    const code = script.createCachedData();
    // V8 discards the code of functions that have not run for long.
    const larger = known && known.code.length > code.length ? known.code : code;
    writeCode(path, digest, { code: larger, runs: runs + Number(hasWorked) });
  };
  const timer = setTimeout(keep, KEEP_AFTER_MS).unref();
  process.on('exit', keep);
  return { ...loaded, keep };
}

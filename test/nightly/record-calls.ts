// Records which functions this process or thread calls, if CALLS_DIRECTORY names a place for that. It must be imported before them.
// NODE_V8_COVERAGE would count every block, which keeps V8 from optimising and makes simulations several times as slow.
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type Profiler, Session } from 'node:inspector';
import { join } from 'node:path';

/** What a process has called since its last record. */
export interface Calls {
  /** The file of tests that runs in the process, or has started it. */
  readonly test: string | undefined;
  /** The names of the functions, including those in bundles. */
  readonly names: readonly string[];
  /** All functions of the modules that are not bundled, called or not. */
  readonly scripts: readonly Profiler.ScriptCoverage[];
}

const DIST = new URL('../../dist/', import.meta.url);
const BUNDLE = /\/dist\/(cli\/|[^/]+$)/;

const directory = process.env['CALLS_DIRECTORY'];
/** Vitest evaluates this file again for each file of tests. */
const shared = globalThis as { callsSession?: Session };

if (directory && !shared.callsSession) {
  shared.callsSession = new Session();
  shared.callsSession.connect();
  shared.callsSession.post('Profiler.enable');
  beginAgain();
  process.once('exit', saveCalls);
}

/** V8 reports only the first call of a function. After this, it reports each function once more. */
export function beginAgain(): void {
  shared.callsSession?.post('Profiler.stopPreciseCoverage');
  shared.callsSession?.post('Profiler.startPreciseCoverage', { callCount: false, detailed: false });
}

/** Writes the calls since the last time to a new file. */
export function saveCalls(): void {
  if (!directory) return;
  shared.callsSession?.post('Profiler.takePreciseCoverage', (error, coverage) => {
    if (error) throw error;
    const own = coverage.result.filter(
      ({ url }) => url.includes(DIST.pathname) && !url.includes('/dist/vendor/'),
    );
    const names = own
      .flatMap(({ functions }) => functions)
      .filter(({ ranges }) => ranges[0]?.count)
      .map(({ functionName }) => functionName);
    if (names.length === 0) return;
    const scripts = own.filter(({ url }) => !BUNDLE.test(url));
    const calls: Calls = { test: process.env['CALLS_TEST'], names, scripts };
    try {
      writeFileSync(join(directory, `${randomUUID()}.json`), JSON.stringify(calls));
    } catch {
      // Tests also run nodes as another user, and without free descriptors.
    }
  });
}

/** Reads the records in `folder`, and deletes them. */
export function* takeCalls(folder: string): Generator<Calls> {
  for (const name of readdirSync(folder)) {
    const calls = callsIn(join(folder, name));
    rmSync(join(folder, name));
    if (calls) yield calls;
  }
}

function callsIn(path: string): Calls | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    // The process was killed while it wrote the file.
    return undefined;
  }
}

// Records which functions this process or thread calls, if CALLS_DIRECTORY names a place for that. It must be imported before them.
// NODE_V8_COVERAGE would count every block, which keeps V8 from optimising and makes simulations several times as slow.
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { join } from 'node:path';

const directory = process.env['CALLS_DIRECTORY'];
/** Vitest evaluates this file again for each file of tests. */
const shared = globalThis as { callsSession?: Session };

if (directory && !shared.callsSession) {
  shared.callsSession = new Session();
  shared.callsSession.connect();
  shared.callsSession.post('Profiler.enable');
  shared.callsSession.post('Profiler.startPreciseCoverage', { callCount: false, detailed: false });
  process.once('exit', saveCalls);
}

/** Writes the calls since the last time to a new file. */
export function saveCalls(): void {
  if (!directory) return;
  shared.callsSession?.post('Profiler.takePreciseCoverage', (error, coverage) => {
    if (error) throw error;
    const scripts = coverage.result.filter(({ url }) => url.includes('/dist/'));
    writeFileSync(join(directory, `${randomUUID()}.json`), JSON.stringify(scripts));
  });
}

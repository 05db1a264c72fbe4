import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WAIT_MS_MAX } from '../../timeouts.ts';

const MODULE = new URL('../../../dist/platform/system/exit-deadline.js', import.meta.url);

function run(program: string) {
  const whole = `import { limitExit } from '${MODULE}'; ${program}`;
  return spawnSync(process.execPath, ['--input-type=module', '-e', whole], {
    timeout: WAIT_MS_MAX,
  });
}

test('an ordinary exit keeps its code', () => {
  expect(run('limitExit(); process.exit(3);')).toMatchObject({ status: 3, signal: null });
});

test('an exit that waits for a stuck thread is ended', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-test-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const pipe = JSON.stringify(join(directory, 'pipe'));
  execFileSync('mkfifo', [JSON.parse(pipe)]);
  // The thread reads a pipe to its end within one call of the library. When the writer has opened it, that call has begun.
  const reader = `require('node:fs').readFileSync(${pipe}, 'utf8')`;
  const { signal } = run(`
    import { openSync } from 'node:fs';
    import { Worker } from 'node:worker_threads';
    limitExit(1);
    new Worker(${JSON.stringify(reader)}, { eval: true, execArgv: [] }).on('online', () => {
      openSync(${pipe}, 'w');
      process.exit(3);
    });`);
  expect(signal).toBe('SIGALRM');
});

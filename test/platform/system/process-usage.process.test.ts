import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { WAIT_MS_MAX } from '../../timeouts.ts';

const MODULE = new URL('../../../dist/platform/system/process-usage.js', import.meta.url);

test('a process that has no file descriptor left can still measure its memory', () => {
  const program = `
    import { openSync, writeSync } from 'node:fs';
    import { anonymousMemoryBytes, residentMemoryBytes } from '${MODULE}';
    try {
      for (;;) openSync('/dev/null');
    } catch ({ code }) {
      writeSync(1, JSON.stringify([code, anonymousMemoryBytes() > 2 ** 20, residentMemoryBytes() > 2 ** 20]));
    }`;
  const limited = ['-c', 'ulimit -n 128 && exec "$@"', 'sh', process.execPath];
  const { stdout, stderr } = spawnSync('sh', [...limited, '--input-type=module', '-e', program], {
    encoding: 'utf8',
    timeout: WAIT_MS_MAX,
  });
  expect(stdout, stderr).toBe('["EMFILE",true,true]');
});

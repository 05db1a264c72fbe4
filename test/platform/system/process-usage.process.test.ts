import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { WAIT_MS_MAX } from '../../timeouts.ts';

const MODULE = new URL('../../../dist/platform/system/index.js', import.meta.url);

test('a process that has no file descriptor left can still measure its memory, and says that it is at its limit', () => {
  const program = `
    import { openSync, writeSync } from 'node:fs';
    import { anonymousMemoryBytes, openFiles, residentMemoryBytes } from '${MODULE}';
    try {
      for (;;) openSync('/dev/null');
    } catch ({ code }) {
      const sizes = [anonymousMemoryBytes(), residentMemoryBytes()];
      const open = process.platform === 'linux' ? await openFiles(128) : 128;
      writeSync(1, JSON.stringify([code, sizes.every((bytes) => bytes > 2 ** 20), open]));
    }`;
  const limited = ['-c', 'ulimit -n 128 && exec "$@"', 'sh', process.execPath];
  const { stdout, stderr } = spawnSync('sh', [...limited, '--input-type=module', '-e', program], {
    encoding: 'utf8',
    timeout: WAIT_MS_MAX,
  });
  expect(stdout, stderr).toBe('["EMFILE",true,128]');
});

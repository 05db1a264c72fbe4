import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const HOST = new URL('../../../dist/platform/system/host.js', import.meta.url);
const PROGRAM = `
  import { nodeHost } from '${HOST}';
  const { runMicrotasks } = nodeHost();
  gc();
  setImmediate(() => {
    Promise.resolve().then(() => console.log('microtask'));
    runMicrotasks();
    console.log('next');
  });`;

test('the host runs microtasks also after V8 has discarded unused bytecode', () => {
  const flags = ['--expose-gc', '--stress-flush-code', '--input-type=module'];
  expect(
    spawnSync(process.execPath, [...flags, '-e', PROGRAM], { encoding: 'utf8' }),
  ).toMatchObject({ stderr: '', stdout: 'microtask\nnext\n' });
});

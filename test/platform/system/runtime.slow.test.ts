import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

/** V8's tag for cached code is a hash of its flags. The program waits until a replay has left it as it was, and prints how many it has seen. */
const PROGRAM = `
  import { cachedDataVersionTag as tag } from 'node:v8';
  import { tuneRuntime } from '${new URL('../../../src/platform/system/runtime.ts', import.meta.url)}';
  tuneRuntime({ isReplaying: false });
  const tags = [tag()];
  // The replay begins only after an election.
  let polls = 0;
  tuneRuntime({ get isReplaying() { return ++polls === 2; } });
  while (polls === 1) await new Promise(setImmediate);
  tags.push(tag());
  while (tag() !== tags[0]) await new Promise(setImmediate);
  console.log(new Set(tags).size);`;

function run(...flags: readonly string[]) {
  const options = [...flags, '--import', 'tsx', '--input-type=module', '-e', PROGRAM];
  return spawnSync(process.execPath, options, { encoding: 'utf8', timeout: 20_000 });
}

const isVersion20 = process.versions.node.startsWith('20.');

test('V8 knows the flags for a replay, and has its usual ones afterwards', () => {
  expect(run()).toMatchObject({ status: 0, stderr: '', stdout: isVersion20 ? '2\n' : '1\n' });
});

test('flags that the operator has given stay in force during a replay', () => {
  const given = ['--ticks_before_optimization=5', '--max-bytecode-size-for-early-opt=9'];
  expect(run(...(isVersion20 ? given : []))).toMatchObject({ status: 0, stdout: '1\n' });
});

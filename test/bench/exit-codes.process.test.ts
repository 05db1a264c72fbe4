import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const MISS = "run.targets.atLeast('rate', 1, 2);";

test.each([
  ['all verdicts hold', "run.checks.equal('lost', 0, 0); run.targets.atLeast('rate', 2, 2);", 0],
  ['data is lost, whatever the targets say', `${MISS} run.checks.equal('lost', 1, 0);`, 1],
  ['the scenario crashes', `${MISS} throw new Error('crash');`, 1],
  ['a tool is missing', "run.need({ command: 'no-such-tool', install: '' });", 2],
  ['only a target is missed', `${MISS} run.checks.equal('lost', 0, 0);`, 3],
])('the exit code of a run tells that %s', (_, play, code) => {
  const program = `
    import { main } from './bench/harness/command.ts';
    const one = { about: '', defaults: {}, tiny: [], async play(run) { ${play} } };
    await main({ script: 'bench', usual: 'one', scenarios: { one } });`;
  const args = ['--input-type=module', '--eval', program];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stdout, stderr).toContain('npm run bench -- one at');
  expect(status, stderr).toBe(code);
});

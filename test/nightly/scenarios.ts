// The steps of .ci/nightly that run each benchmark and soak scenario at its tiny size.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../bench/harness/exit-codes.ts';
import { SOAK } from '../../bench/soak/suite.ts';
import { BENCH } from '../../bench/suite.ts';
import type { Step } from './steps.ts';

const PROGRAMS = { bench: 'bench/main.ts', soak: 'bench/soak/main.ts' };
/** Below the ports that Linux gives to outgoing connections. */
const FIRST_PORT = 21_000;
/** A run that hangs is ended, and counts as failed. */
const TIMEOUT_MS = 600_000;
const LINES_SHOWN = 40;

/** A name is `all`, that of a scenario, or one such as `soak:transactions`. The output of each run is written to `folder`. */
export function scenarioSteps(name: string, folder: string): Step[] {
  return [BENCH, SOAK].flatMap(({ script, scenarios }) =>
    Object.entries(scenarios)
      .filter(([one]) => ['all', one, `${script}:${one}`].includes(name))
      .flatMap(([one, { tiny, defaults }]) =>
        tiny.map((flags, i) => {
          const args = `${one} ${flags}${'port' in defaults ? ` --port ${FIRST_PORT}` : ''}`;
          return step(script, args, join(folder, `${script}-${one}-${i + 1}.log`));
        }),
      ),
  );
}

function step(script: keyof typeof PROGRAMS, args: string, log: string): Step {
  const command = `npm run ${script} -- ${args}`;
  return {
    name: command,
    async run() {
      const output = openSync(log, 'w');
      const child = spawn(process.execPath, [PROGRAMS[script], ...args.split(' ')], {
        stdio: ['ignore', output, output],
        timeout: TIMEOUT_MS,
      });
      const [status] = await once(child, 'close');
      closeSync(output);
      if (status === 0 || status === EXIT.missed) return { passed: 1, failures: [] };
      console.log(readFileSync(log, 'utf8').split('\n').slice(-LINES_SHOWN).join('\n'));
      return { passed: 0, failures: [command] };
    },
  };
}

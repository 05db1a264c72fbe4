// The steps of `npm run check` and `npm test`. A step has a name and the arguments for Node.js.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { rootCertificates } from 'node:tls';
import { scriptOf } from './programs.mjs';

const types = (name, project) => ({ name, args: [scriptOf('typescript', 'tsc'), '-p', project] });

export const BUILD = { name: 'build', args: ['scripts/build.mjs'] };

export const STATIC_CHECKS = [
  {
    name: 'format and lint',
    args: [scriptOf('@biomejs/biome', 'biome'), 'check', '--error-on-warnings', '.'],
  },
  { name: 'import directions', args: ['scripts/layers.mjs'] },
  {
    name: 'promises and deprecated APIs',
    args: [
      scriptOf('oxlint'),
      '--type-aware',
      '--config',
      '.oxlintrc.json',
      'src',
      'test',
      'console/src',
    ],
  },
  types('types', 'tsconfig.json'),
  types('types of the portable layers', 'tsconfig.pure.json'),
  types('types of the console', 'console'),
  types("types of the console's tests", 'test/console'),
];

const ENVIRONMENT = environment();

/** Runs several lists of steps side by side. Returns the steps that failed. */
export async function runLanes(...lanes) {
  return (await Promise.all(lanes.map(runSteps))).flat();
}

export function vitestStep(name, ...args) {
  return { name, args: [scriptOf('vitest'), 'run', ...args] };
}

/** Runs all steps, one after the other, and prints the time of each. Returns those that failed. */
export async function runSteps(steps) {
  const failed = [];
  for (const step of steps) {
    const { name, args, variables } = step;
    const started = performance.now();
    console.log(`· ${name}`);
    const env = { ...ENVIRONMENT, ...variables };
    const [status] = await once(spawn(process.execPath, args, { stdio: 'inherit', env }), 'exit');
    const seconds = ((performance.now() - started) / 1000).toFixed(1);
    console.log(`${status === 0 ? 'ok' : 'FAILED'}: ${name} (${seconds} s)`);
    if (status === 0) step.onPassed?.();
    else failed.push(step);
  }
  return failed;
}

function environment() {
  const { NODE_EXTRA_CA_CERTS: extra, ...inherited } = process.env;
  const env = {
    ...(process.stdout.isTTY ? {} : { NO_COLOR: '1' }),
    ...inherited,
  };
  if (!extra) return env;
  // Node.js parses further CAs whenever it starts, and the tests start it thousands of times. Only npm needs them.
  const cafile = resolve('node_modules/.cache/ca.pem');
  mkdirSync('node_modules/.cache', { recursive: true });
  writeFileSync(cafile, [...rootCertificates, readFileSync(extra, 'utf8')].join('\n'));
  return { npm_config_cafile: cafile, ...env };
}

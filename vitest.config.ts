import { join } from 'node:path';
import { defineConfig, type ViteUserConfig } from 'vitest/config';
import { LongestFirst } from './test/sequencer.ts';
import { WORKER_FLAGS } from './test/simulation-flags.ts';
import { filesOf, IS_RELEASE, type Project, TIER } from './test/tiers.ts';
import { IDLE_CGROUP, SIMULATION_TIMEOUT_MS, WAIT_MS_MAX } from './test/timeouts.ts';

// The shell may have the endpoint, CA and master key of a real cluster, which commands in tests would use.
for (const name of Object.keys(process.env))
  if (name.startsWith('FLOTILLA_')) delete process.env[name];

/**
 * The tests start the command line thousands of times, and a quarter of each start goes to compiling it. The tier `release` does without this
 * cache, as users do, since it asserts durations.
 */
const COMPILED = join(import.meta.dirname, 'node_modules/.cache/tests/compiled');

/** These limits only end a test that hangs. A test has time for several waits, so that the one which fails can say what it waited for. */
const PATIENT = {
  testTimeout: 4 * WAIT_MS_MAX,
  hookTimeout: 4 * WAIT_MS_MAX,
  expect: { poll: { timeout: WAIT_MS_MAX } },
} as const;
const REAL = { pool: 'forks', setupFiles: 'test/processor-time.ts', ...PATIENT } as const;
const SIMULATED = {
  pool: 'forks',
  isolate: false,
  execArgv: WORKER_FLAGS,
  setupFiles: ['test/processor-time.ts', 'test/setup.ts', 'test/simulation-setup.ts'] as string[],
  testTimeout: SIMULATION_TIMEOUT_MS,
  hookTimeout: SIMULATION_TIMEOUT_MS,
} as const;

function project(name: Project, options: ViteUserConfig['test']) {
  return { extends: true, test: { name, include: filesOf(name, TIER), ...options } } as const;
}

export default defineConfig({
  // What is built, as it ships: modules that vitest makes of the source take a third longer.
  resolve: {
    alias: [
      {
        find: /^(?:\.\.\/)+src\/(.*)\.ts$/,
        replacement: join(import.meta.dirname, 'dist/$1.js'),
      },
    ],
  },
  test: {
    server: { deps: { external: [/\/dist\//] } },
    globalSetup: 'test/build.ts',
    setupFiles: process.env['CALLS_DIRECTORY'] ? ['test/nightly/calls-setup.ts'] : [],
    // No test may ask the metadata service of the machine that runs it for credentials.
    env: { AWS_EC2_METADATA_DISABLED: 'true' },
    pool: 'threads',
    // Vitest leaves one core free unless told.
    maxWorkers: '100%',
    sequence: { sequencer: LongestFirst },
    projects: [
      project('unit', { ...PATIENT, isolate: false, setupFiles: 'test/setup.ts' }),
      project('mit', SIMULATED),
      project('sim', SIMULATED),
      project('process', {
        ...REAL,
        // A new worker would load and optimise the SDK and the library again, which takes longer than many files do.
        isolate: false,
        env: IS_RELEASE ? {} : { NODE_COMPILE_CACHE: COMPILED },
        // These tests often wait for their processes. Simulations use that time better than a third file, which would keep all nodes
        // and their loads running for longer.
        maxWorkers: IDLE_CGROUP ? 2 : 3,
        sequence: { groupOrder: 1 },
      }),
      project('alone', { ...REAL, maxWorkers: 1, sequence: { groupOrder: 2 } }),
    ],
  },
});

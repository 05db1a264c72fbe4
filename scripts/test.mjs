// `npm test`: the quick tier of test/tiers.ts, or the static checks and the tier that TESTS names. A failed step does not stop the
// later ones. The last line is "N passed, N failed".
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { BUILD, runLanes, runSteps, STATIC_CHECKS, vitestStep } from './steps.mjs';

const TIER = ['all', 'release'].find((tier) => tier === process.env.TESTS) ?? 'quick';
const SLOWEST_FILES = 20;
const ERROR_LINES = 4;
const ERROR_COLUMNS = 300;
const REPORTS = 'node_modules/.cache/tests';
const DURATIONS = `${REPORTS}/durations.txt`;
const TIMINGS = `${REPORTS}/timings.txt`;
/** With this control group, the simulations run beside the other steps, on idle processor time (test/simulation-setup.ts). */
const { IDLE_CGROUP } = process.env;

const simulations = testStep(
  'the MIT suite and simulated clusters',
  '--project=mit',
  '--project=sim',
);
const foreground = [
  ...(TIER === 'quick' ? [] : STATIC_CHECKS),
  testStep('unit tests', '--project=unit'),
  testStep('tests on real processes', '--project=process', '--project=alone'),
];
const clients = { name: 'real clients', args: ['test/clients/main.ts'] };
const containers = {
  name: 'real engines and kubelets',
  args: ['test/containers/main.ts'],
};
// A random world finds the first one, and a directed test the second.
const mutants = {
  name: 'one mutant of each kind',
  args: [
    'test/mutants/main.ts',
    '--only=a shard is served on after its fence',
    '--only=a group goes while it holds a shard',
  ],
};
if (TIER !== 'quick') foreground.push(mutants);
if (TIER === 'release') foreground.push(clients, containers);
const steps = [...foreground, simulations];

rmSync(REPORTS, { recursive: true, force: true });
mkdirSync(REPORTS, { recursive: true });
const failedSteps = [
  ...(await runSteps([BUILD])),
  ...(await (IDLE_CGROUP ? runLanes(foreground, [simulations]) : runSteps(steps))),
];
recordDurations(steps.flatMap(durationsOf));

const tests = steps.flatMap(testsOf);
recordTimings(tests);
const passed = tests.filter(({ status }) => status === 'passed');
const skipped = tests.filter(({ status }) => status !== 'passed' && status !== 'failed');
// A step can fail without a failed test: by a linter's finding, a file that does not load, or an unhandled error.
const failures = failedSteps.flatMap((step) => {
  const failed = testsOf(step).filter(({ status }) => status === 'failed');
  return failed.length > 0 ? failed.map((test) => `${step.name}: ${failureOf(test)}`) : step.name;
});
for (const { fullName } of skipped) console.log(`skipped: ${fullName}`);
for (const name of failures) console.log(`failed: ${name}`);
console.log(
  `${passed.length} passed, ${failures.length} failed${skipped.length > 0 ? `, ${skipped.length} skipped` : ''}`,
);
process.exitCode = failures.length > 0 || passed.length === 0 ? 1 : 0;

/** The name and the beginning of the error, whose full text may be thousands of lines further up. */
function failureOf({ fullName, failureMessages }) {
  const lines = failureMessages.join('\n').split('\n').slice(0, ERROR_LINES);
  return [fullName, ...lines.map((line) => line.trim().slice(0, ERROR_COLUMNS))].join('\n  ');
}

function testStep(name, ...selection) {
  const report = `${REPORTS}/${name.replaceAll(' ', '-')}.json`;
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
  const variables = { TESTS: TIER, PROCESSOR_TIMES: resolve(`${report}.times`) };
  return { ...vitestStep(name, ...reporters, ...selection), report, variables };
}

function filesOf({ report }) {
  return report && existsSync(report) ? JSON.parse(readFileSync(report, 'utf8')).testResults : [];
}

function testsOf(step) {
  return filesOf(step).flatMap((file) => file.assertionResults);
}

/** The processor time of each file (test/processor-time.ts), or for unit tests the elapsed time. */
function durationsOf(step) {
  const { PROCESSOR_TIMES: times } = step.variables ?? {};
  const lines = times && existsSync(times) ? readFileSync(times, 'utf8').split('\n') : [];
  return filesOf(step).map(({ name, startTime, endTime }) => {
    const line = lines.find((one) => one.endsWith(` ${name}`));
    return { name, seconds: line ? Number.parseFloat(line) : (endTime - startTime) / 1000 };
  });
}

function recordDurations(files) {
  const lines = files
    .sort((a, b) => b.seconds - a.seconds)
    .map(({ name, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${relative('.', name)}\n`);
  writeFileSync(DURATIONS, lines.join(''));
  console.log(
    `the slowest files (${DURATIONS} has all):\n${lines.slice(0, SLOWEST_FILES).join('')}`,
  );
}

/** The real durations of test/support/timely.ts. Outside of the tier `release`, a missed one is only written to a file. */
function recordTimings(all) {
  const lines = all.flatMap(({ fullName, meta }) =>
    (meta?.timings ?? []).map((timing) => `${timing}: ${fullName}\n`),
  );
  writeFileSync(TIMINGS, lines.join(''));
}

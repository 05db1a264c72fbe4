// `npm test`: the quick tier of test/tiers.ts, or the static checks and the tier that TESTS names. A failed step does not stop the
// later ones. The last line is "N passed, N failed". In the tier `release`, the arguments choose among the parts of test/release-parts.ts.
// Otherwise they name modules, and only the tests that matter for those run (test/module-tests.ts).
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { LAST_DURATIONS, lineOfDuration } from '../test/durations.ts';
import { testsOfModules } from '../test/module-tests.ts';
import { testParts } from '../test/release-parts.ts';
import { Passes } from '../test/release-passes.ts';
import { rowOf } from '../test/tiers.ts';
import { BUILD, runLanes, runSteps, STATIC_CHECKS, vitestStep } from './steps.mjs';

const NAMES = process.argv.slice(2);
const TIER =
  ['all', 'release'].find((tier) => tier === process.env.TESTS) ??
  (NAMES.length > 0 ? 'all' : 'quick');
const SLOWEST_FILES = 20;
const ERROR_LINES = 4;
const ERROR_COLUMNS = 300;
const REPORTS = 'node_modules/.cache/tests';
const TIMINGS = `${REPORTS}/timings.txt`;
/** The projects of Vitest that each step runs. */
const UNITS = ['unit tests', ['unit']];
const PROCESSES = ['tests on real processes', ['process', 'alone']];
const SIMULATIONS = ['the MIT suite and simulated clusters', ['mit', 'sim']];
/** With this control group, the simulations run beside the other steps, on idle processor time (test/simulation-setup.ts). */
const { IDLE_CGROUP } = process.env;

// A random world finds the first one, and a directed test the second.
const mutants = {
  name: 'one mutant of each kind',
  args: [
    'test/mutants/main.ts',
    '--only=a shard is served on after its fence',
    '--only=a group goes while it holds a shard',
  ],
};
const passes = TIER === 'release' ? new Passes('.') : undefined;
/** The number of tests in the files that need not run again. */
let passedBefore = 0;
const steps = passes ? releaseSteps(NAMES) : NAMES.length > 0 ? moduleSteps(NAMES) : usualSteps();
const { foreground = [], simulations = [] } = Object.groupBy(steps, ({ isSimulated }) =>
  isSimulated ? 'simulations' : 'foreground',
);

rmSync(REPORTS, { recursive: true, force: true });
mkdirSync(REPORTS, { recursive: true });
const failedSteps = await runSteps([BUILD]);
const lanes = IDLE_CGROUP ? [foreground, simulations] : [[...foreground, ...simulations]];
failedSteps.push(...(await runLanes(...lanes)));
recordDurations(steps.flatMap(durationsOf));

const tests = steps.flatMap(testsOf);
recordTimings(tests);
const passed = passedBefore + tests.filter(({ status }) => status === 'passed').length;
const skipped = tests.filter(({ status }) => status !== 'passed' && status !== 'failed');
// A step can fail without a failed test: by a linter's finding, a file that does not load, or an unhandled error.
const failures = failedSteps.flatMap((step) => {
  const failed = testsOf(step).filter(({ status }) => status === 'failed');
  return failed.length > 0 ? failed.map((test) => `${step.name}: ${failureOf(test)}`) : step.name;
});
for (const { fullName } of skipped) console.log(`skipped: ${fullName}`);
for (const name of failures) console.log(`failed: ${name}`);
console.log(
  `${passed} passed, ${failures.length} failed${skipped.length > 0 ? `, ${skipped.length} skipped` : ''}`,
);
process.exitCode =
  failures.length > 0 || (passed === 0 && steps.some(({ report }) => report)) ? 1 : 0;

function usualSteps() {
  return [
    ...(TIER === 'quick' ? [] : STATIC_CHECKS),
    testStep(...UNITS),
    testStep(...PROCESSES),
    ...(TIER === 'quick' ? [] : [mutants]),
    testStep(...SIMULATIONS),
  ];
}

function moduleSteps(names) {
  const choice = testsOfModules(names);
  if (typeof choice === 'string') {
    console.error(choice);
    process.exit(2);
  }
  console.log(choice.summary);
  return [UNITS, PROCESSES, SIMULATIONS].flatMap(([name, projects]) => {
    const files = choice.files.filter((file) => projects.includes(rowOf(file)[1]));
    return files.length > 0 ? testStep(name, projects, files) : [];
  });
}

/** The steps for the files of the named parts, or of all, that have not passed for their present inputs. */
function releaseSteps(names) {
  const program = (name) => {
    const script = `test/${name}/main.ts`;
    return { name, files: [script], steps: [{ name, args: [script] }] };
  };
  const parts = [
    { name: 'checks', files: ['scripts/steps.mjs'], steps: [...STATIC_CHECKS, mutants] },
    ...testParts(),
    program('clients'),
    program('containers'),
  ];
  const known = parts.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown) throw new Error(`there is no part ${unknown}: the parts are ${known.join(', ')}`);
  return parts.flatMap(({ name, projects, files, steps }) => {
    if (names.length > 0 && !names.includes(name)) return [];
    const before = files.map((file) => passes.testsOf(file));
    const due = files.filter((_, i) => before[i] === undefined);
    for (const tests of before) passedBefore += tests ?? 0;
    if (due.length === 0) {
      console.log(`ok: ${name} (has passed before)`);
      return [];
    }
    const waiting = new Set(steps ?? [testStep(name, projects, due)]);
    return Array.from(waiting, (step) => ({
      ...step,
      onPassed() {
        if (testsOf(step).every(({ status }) => status === 'passed')) waiting.delete(step);
        // Tests of an older build would prove nothing about this source.
        if (waiting.size > 0 || failedSteps.includes(BUILD)) return;
        const results = filesOf(step);
        const countOf = (file) =>
          results.find(({ name }) => name === resolve(file))?.assertionResults.length ?? 0;
        passes.record(new Map(due.map((file) => [file, countOf(file)])));
      },
    }));
  });
}

/** The name and the beginning of the error, whose full text may be thousands of lines further up. */
function failureOf({ fullName, failureMessages }) {
  const lines = failureMessages.join('\n').split('\n').slice(0, ERROR_LINES);
  return [fullName, ...lines.map((line) => line.trim().slice(0, ERROR_COLUMNS))].join('\n  ');
}

function testStep(name, projects, files = []) {
  const selection = [...projects.map((project) => `--project=${project}`), ...files];
  const report = `${REPORTS}/${name.replaceAll(' ', '-')}.json`;
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
  const variables = { TESTS: TIER, PROCESSOR_TIMES: resolve(`${report}.times`) };
  return {
    ...vitestStep(name, ...reporters, ...selection),
    report,
    variables,
    isSimulated: projects.includes('sim'),
  };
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
    .map(({ name, seconds }) => lineOfDuration(relative('.', name), seconds));
  writeFileSync(LAST_DURATIONS, lines.join(''));
  console.log(
    `the slowest files (${LAST_DURATIONS} has all):\n${lines.slice(0, SLOWEST_FILES).join('')}`,
  );
}

/** The real durations of test/support/timely.ts. Outside of the tier `release`, a missed one is only written to a file. */
function recordTimings(all) {
  const lines = all.flatMap(({ fullName, meta }) =>
    (meta?.timings ?? []).map((timing) => `${timing}: ${fullName}\n`),
  );
  writeFileSync(TIMINGS, lines.join(''));
}

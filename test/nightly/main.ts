/**
 * The program of .ci/nightly. It first runs every benchmark and soak scenario at a tiny size. Then it draws a first seed, or takes
 * `--seed N`, and runs rounds of steps, each with seeds of its own. No such step begins after `--minutes`. The first round also reports
 * which functions nothing calls, without a threshold. If it ends in time, it writes test/callers.txt. The exit code is 1 if anything has failed.
 *
 * `--scenarios all` or `--scenarios NAME,NAME` runs only tiny scenarios, and `--no-scenarios` only the seeds. `--calls` runs only the
 * tests of the first round, with their usual seeds, for the two reports.
 */
import { randomInt } from 'node:crypto';
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { CALLERS } from '../module-tests.ts';
import { Callers } from './callers.ts';
import { Coverage } from './coverage.ts';
import { takeCalls } from './record-calls.ts';
import { scenarioSteps } from './scenarios.ts';
import { type Outcome, stepsOfRound, testSteps } from './steps.ts';

const FOLDER = 'node_modules/.cache/nightly';
/** No test takes more consecutive seeds than this. */
const SEEDS_PER_STEP = 10_000;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '120' },
    seed: { type: 'string', default: `${randomInt(SEEDS_PER_STEP, 2 ** 30)}` },
    'no-coverage': { type: 'boolean', default: false },
    calls: { type: 'boolean', default: false },
    scenarios: { type: 'string' },
    'no-scenarios': { type: 'boolean', default: false },
  },
});
const minutes = Number(values.minutes);
const firstSeed = values.calls ? 1 : Number(values.seed);
let seed = firstSeed;
if (!(minutes > 0) || !Number.isSafeInteger(seed) || seed < 1) {
  console.error('--minutes is above 0, and --seed is a whole number above 0');
  process.exit(2);
}

const names = values['no-scenarios'] || values.calls ? [] : (values.scenarios ?? 'all').split(',');
const unknown = names.find((name) => scenarioSteps(name, FOLDER).length === 0);
if (unknown !== undefined) {
  console.error(`there is no scenario ${unknown}; bench/README.md lists them`);
  process.exit(2);
}

const raw = resolve(FOLDER, 'calls');
rmSync(FOLDER, { recursive: true, force: true });
mkdirSync(raw, { recursive: true });
const coverage = new Coverage(resolve('dist'));
const callers = new Callers('src');
const failures: string[] = [];
let passed = 0;
let began = performance.now();
const elapsedMinutes = () => (performance.now() - began) / 60_000;

function count(outcome: Outcome): void {
  passed += outcome.passed;
  failures.push(...outcome.failures);
  // The list survives a run that is interrupted.
  for (const command of outcome.failures)
    appendFileSync(join(FOLDER, 'failures.txt'), `${command}\n`);
}

/** Returns whether the round has ended in time. */
async function runRound(round: number, hasCoverage: boolean): Promise<boolean> {
  const steps = values.calls ? testSteps(true, FOLDER) : stepsOfRound(hasCoverage, FOLDER);
  for (const step of steps) {
    if (elapsedMinutes() >= minutes) return false;
    console.log(
      `· minute ${elapsedMinutes().toFixed(0)}, round ${round}, seed ${seed}: ${step.name}`,
    );
    const outcome = await step.run(seed, hasCoverage ? { CALLS_DIRECTORY: raw } : {});
    for (const calls of takeCalls(raw)) {
      coverage.add(calls);
      callers.add(calls);
    }
    if (!values.calls) seed += SEEDS_PER_STEP;
    count(outcome);
  }
  return true;
}

for (const step of names.flatMap((name) => scenarioSteps(name, FOLDER))) {
  console.log(`· minute ${elapsedMinutes().toFixed(1)}: ${step.name}`);
  count(await step.run(seed, {}));
}

const report: string[] = [];
const hasSeeds = values.scenarios === undefined;
began = performance.now();
if (hasSeeds && !values['no-coverage']) {
  const isWhole = await runRound(1, true);
  const path = join(FOLDER, 'uncalled.txt');
  writeFileSync(path, `${coverage.uncalled().join('\n')}\n`);
  report.push(
    `Coverage of ${isWhole ? '' : 'a part of '}the first round; ${path} lists the others:`,
  );
  report.push(...coverage.summary().map((line) => `  ${line}`));
  if (isWhole) writeFileSync(CALLERS, callers.text());
}
const goesOn = hasSeeds && !values.calls;
for (let round = report.length > 0 ? 2 : 1; goesOn && (await runRound(round, false)); round++);

if (hasSeeds) console.log(`\n${elapsedMinutes().toFixed(0)} minutes from seed ${firstSeed} on`);
if (failures.length > 0) report.push('These commands repeat the failures:');
for (const line of [...report, ...failures.map((command) => `  ${command}`)]) console.log(line);
console.log(`${passed} passed, ${failures.length} failed`);
process.exitCode = failures.length > 0 ? 1 : 0;

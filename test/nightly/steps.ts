// The steps of a round of .ci/nightly: simulated worlds of each kind, the tests, random requests, and a share of the mutants.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import type { JsonTestResults } from 'vitest/node';
import { SimRandom } from '../../src/sim/random.ts';
import { MUTANTS } from '../mutants/mutants.ts';
import { filesOf } from '../tiers.ts';

export interface Outcome {
  /** The number of worlds, tests or runs. */
  readonly passed: number;
  /** For each failure, the command that repeats it. */
  readonly failures: readonly string[];
}

export interface Step {
  readonly name: string;
  run(firstSeed: number, variables: Variables): Promise<Outcome>;
}

type Variables = Readonly<Record<string, string>>;

/** The flags of `npm run soak` for each kind of world, and the number of worlds in a round. */
const WORLDS = [
  ['', 14],
  ['--bulk', 6],
  ['--released --midway', 4],
  ['--outside', 6],
  ['--transactions', 4],
  ['--backups', 4],
  ['--regions', 4],
  ['--released', 4],
  ['--large', 4],
] as const;
/** A world of this length takes seconds, so that a night has many different ones. */
const WORLD_MINUTES = '0.3';
/** The programs with random requests, and their sizes. */
const PROGRAMS = [
  ['model', '--operations 5000'],
  ['model', '--operations 1000 --faults'],
  ['inputs', '--inputs 20000'],
] as const;

/** A round tries a tenth of the mutants, in one step for each kind of world. */
const MUTANTS_IN_STEP = Math.ceil(MUTANTS.length / 10 / WORLDS.length);
/** Several times the most seeds that a mutant has needed, so that one which is no longer found does not take the night. */
const MUTANT_SEEDS_MAX = 150;

/** Runs Node.js, passes its output on, and returns the lines of that. */
async function node(args: string[], variables: Variables) {
  const env = { ...process.env, NO_COLOR: '1', ...variables };
  const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  const lines = [];
  for await (const line of createInterface({ input: child.stdout })) {
    lines.push(line);
    // The worlds end with a long table of what has occurred in them.
    if (!/^ *\d+ {2}|^never occurred/.test(line)) console.log(line);
  }
  const [status] = await closed;
  return { isClean: status === 0, lines };
}

const words = (text: string) => text.split(' ').filter(Boolean);

function worlds(flags: string, count: number, folder: string): Step {
  return {
    name: `worlds ${flags}`.trim(),
    async run(firstSeed, variables) {
      const args = words(
        `--seeds ${count} --from ${firstSeed} --minutes ${WORLD_MINUTES} ${flags}`,
      );
      const keep = ['--keep', join(folder, 'failed-worlds.jsonl')];
      const program = ['bench/soak/main.ts', ...args, ...keep];
      const { isClean, lines } = await node(program, variables);
      const failures = lines
        .filter((line) => /^ {2}(flotilla sim|npm run soak) /.test(line))
        .map((line) => line.trim().replace(/^flotilla/, 'node dist/cli/main.js'));
      if (isClean || failures.length > 0) return { passed: count - failures.length, failures };
      return { passed: 0, failures: [`npm run soak -- ${args.join(' ')}`] };
    },
  };
}

function program(name: string, flags: string): Step {
  return {
    name: `${name} ${flags}`,
    async run(firstSeed) {
      const args = words(`${flags} --seed ${firstSeed}`);
      const { isClean } = await node([`test/${name}/main.ts`, ...args], {});
      if (isClean) return { passed: 1, failures: [] };
      return { passed: 0, failures: [`npm run test:${name} -- ${args.join(' ')}`] };
    },
  };
}

/** The names of the mutants that a step with this seed tries. */
export function mutantsOf(seed: number): string[] {
  const names = MUTANTS.map(({ name }) => name);
  const random = new SimRandom(seed, 'mutants');
  return Array.from({ length: MUTANTS_IN_STEP }, () =>
    names.splice(random.below(names.length), 1),
  ).flat();
}

/** A mutant fails if no seed finds it, or if the world that finds it also fails without it. */
const MUTANT_STEP: Step = {
  name: `${MUTANTS_IN_STEP} mutants`,
  async run(seed) {
    const names = mutantsOf(seed);
    const seeds = ['--seeds', `${MUTANT_SEEDS_MAX}`];
    const only = names.flatMap((name) => ['--only', name]);
    const program = ['test/mutants/main.ts', ...seeds, ...only];
    const { isClean, lines } = await node(program, {});
    const missed = names.filter((name) =>
      lines.some((line) => line.includes(`NOT FOUND  ${name}`)),
    );
    const failures = (isClean || missed.length > 0 ? missed : names).map(
      (name) =>
        `npm run sim:mutants -- ${seeds.join(' ')} --only '${name.replaceAll("'", "'\\''")}'`,
    );
    return { passed: names.length - failures.length, failures };
  },
};

/** The argument of Vitest's `-t` that selects a test, quoted for a shell. */
function patternOf(name: string): string {
  return `'${name.replace(/[.*+?^${}()|[\]\\]/g, '\\$&').replaceAll("'", '.')}'`;
}

function tests(files: readonly string[], folder: string): Step {
  return {
    name: `${files.length} files of tests`,
    async run(firstSeed, variables) {
      const report = join(folder, 'tests.json');
      rmSync(report, { force: true });
      const reporters = ['--reporter=dot', '--reporter=json', `--outputFile.json=${report}`];
      const { isClean } = await node(
        ['node_modules/vitest/vitest.mjs', 'run', '--silent=passed-only', ...reporters, ...files],
        { ...variables, FIRST_SEED: `${firstSeed}` },
      );
      const results: Partial<JsonTestResults> = existsSync(report)
        ? JSON.parse(readFileSync(report, 'utf8'))
        : {};
      const command = `FIRST_SEED=${firstSeed} npx vitest run`;
      const failures = (results.testResults ?? [])
        .filter(({ status }) => status === 'failed')
        .flatMap(({ name, assertionResults }) => {
          const file = `${command} ${relative('.', name)}`;
          const failed = assertionResults.filter(({ status }) => status === 'failed');
          if (failed.length === 0) return [file];
          return failed.map(({ fullName }) => `${file} -t ${patternOf(fullName)}`);
        });
      // An unhandled error fails the run, and belongs to no test.
      if (!isClean && failures.length === 0) failures.push(`${command} ${files.join(' ')}`);
      return { passed: results.numPassedTests ?? 0, failures };
    },
  };
}

/** Whether the cases of a file depend on FIRST_SEED. */
export function isSeeded(file: string): boolean {
  return /from '(fast-check|[./\w]*\/seeds\.ts)'|^test\/mit\//m.test(
    `${file}\n${readFileSync(file, 'utf8')}`,
  );
}

/** The tests with seeds, in one step for each kind of world. `isWhole` adds all others, for the reports of calls. */
export function testSteps(isWhole: boolean, folder: string): Step[] {
  const files = [
    ...(['sim', 'mit', 'unit'] as const).flatMap((project) => filesOf(project, 'release')),
    ...(['process', 'alone'] as const).flatMap((project) => filesOf(project, 'all')),
  ].filter((file) => isWhole || isSeeded(file));
  const shareOf = (at: number) => files.filter((_, i) => i % WORLDS.length === at);
  return WORLDS.map((_, at) => tests(shareOf(at), folder));
}

/** The kinds of steps alternate, so that a short night tries some of each. Reports are written to `folder`. */
export function stepsOfRound(isWhole: boolean, folder: string): Step[] {
  const ofTests = testSteps(isWhole, folder);
  return WORLDS.flatMap(([flags, count], at) => {
    const requests = PROGRAMS[at];
    return [
      worlds(flags, count, folder),
      ofTests[at] as Step,
      MUTANT_STEP,
      ...(requests ? [program(requests[0], requests[1])] : []),
    ];
  });
}

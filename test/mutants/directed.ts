import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JsonTestResults } from 'vitest/node';
import type { Mutant } from './mutant.ts';

const VITEST = join(import.meta.dirname, '../../node_modules/vitest/vitest.mjs');
const CONFIG = join(import.meta.dirname, 'vitest.config.ts');

/** Runs the test of a mutant with a build. Resolves with the first line of its failure, or with undefined if it passes. */
export async function failureOf(
  { file, name }: NonNullable<Mutant['test']>,
  build: string,
): Promise<string | undefined> {
  const report = join(tmpdir(), `flotilla-mutant-${randomUUID()}.json`);
  const reporting = ['--reporter=json', `--outputFile=${report}`];
  const args = [VITEST, 'run', '--config', CONFIG, ...reporting, file, '-t', name];
  const env = { ...process.env, MUTANT_BUILD: build };
  await new Promise((resolve) => execFile(process.execPath, args, { env }, resolve));
  const output = readFileSync(report, 'utf8');
  rmSync(report);
  const { testResults, numPassedTests, numFailedTests } = JSON.parse(output) as JsonTestResults;
  if (numPassedTests + numFailedTests === 0)
    throw new Error(`no test "${name}" has run in ${file}: ${testResults[0]?.message}`);
  const [failure] = testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .flatMap(({ failureMessages }) => failureMessages ?? []);
  return failure?.split('\n')[0]?.replaceAll('|', '/').slice(0, 160);
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { EXIT } from '../../bench/harness/exit-codes.ts';
import { hasNamespaces } from './namespaces.ts';

const SMALL_FORM = 'endurance --minutes 3 --gigabytes 0.004 --rate 30'.split(' ');
const EVENTS = 'upgrade kill freeze slow-link slow-disk replace index rotate restore'.split(' ');
/** These are percentages of a long run. Here, latency is not judged, and each failed call is. */
const GOALS = /^(late|failed) calls of /;
/** The shop may try to delete a table while the backup after a rotation copies it. */
const EXPECTED_OUTCOME = /succeeded$|Cannot delete table while a backup/;

test.runIf(hasNamespaces)(
  'a small shop endures an upgrade and every other event',
  { timeout: 900_000 },
  async () => {
    const out = mkdtempSync(join(tmpdir(), 'flotilla-endurance-'));
    const filled = join(out, 'filled');
    const run = spawn(process.execPath, [
      'bench/soak/main.ts',
      ...SMALL_FORM,
      '--out',
      out,
      '--filled',
      filled,
    ]);
    onTestFinished(() => {
      run.kill();
      // The logs of a failed run are kept.
      rmSync(run.exitCode === 0 ? out : filled, { recursive: true, force: true });
    });
    const [progress, verdicts] = await Promise.all([
      text(run.stderr),
      text(run.stdout),
      once(run, 'exit'),
    ]);
    expect(verdicts, progress).toMatch(/^events that failed /m);
    const missed = verdicts.split('\n').filter((line) => /(MISSED|FAILED)$/.test(line));
    expect(
      missed.filter((line) => !GOALS.test(line)),
      progress + verdicts,
    ).toEqual([]);
    expect(run.exitCode).toBe(missed.length > 0 ? EXIT.missed : 0);
    const log = join(out, 'calls.log');
    const calls = existsSync(log) ? readFileSync(log, 'utf8').trimEnd().split('\n') : [];
    expect(calls.filter((line) => !EXPECTED_OUTCOME.test(line))).toEqual([]);
    const chart = readFileSync(join(out, 'endurance.svg'), 'utf8');
    for (const event of EVENTS) expect(chart).toMatch(new RegExp(`>${event}( n\\d)?<`));
  },
);

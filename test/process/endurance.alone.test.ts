import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { hasNamespaces } from './namespaces.ts';

const SMALL_FORM = 'endurance --minutes 3 --gigabytes 0.004 --rate 60'.split(' ');
const EVENTS = 'upgrade kill freeze slow-link slow-disk replace index rotate restore'.split(' ');

test.runIf(hasNamespaces)(
  'a small shop endures an upgrade and every other event',
  { timeout: 900_000 },
  async () => {
    const out = mkdtempSync(join(tmpdir(), 'flotilla-endurance-'));
    const filled = join(out, 'filled');
    const run = spawn(process.execPath, [
      '--import',
      'tsx',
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
    expect(run.exitCode, progress + verdicts).toBe(0);
    const chart = readFileSync(join(out, 'endurance.svg'), 'utf8');
    for (const event of EVENTS) expect(chart).toMatch(new RegExp(`>${event}( n\\d)?<`));
  },
);

import { setTimeout as pause } from 'node:timers/promises';
import { type Output, output } from '../clients/output.ts';
import { PROJECT } from './places.ts';

/** These only end a step that hangs. */
const STEP_MS_MAX = 15 * 60_000;
const WAIT_MS_MAX = 5 * 60_000;
const POLL_MS = 500;

export function attempt(script: string, cwd = PROJECT): Promise<Output> {
  return output('bash', ['-ec', script], { cwd, timeout: STEP_MS_MAX });
}

/** Runs a script that must succeed, and resolves with all that it has printed. */
export async function sh(script: string, cwd = PROJECT): Promise<string> {
  const { code, text } = await attempt(script, cwd);
  if (code !== 0) throw new Error(`${script}\nhas ended with ${code}:\n${text}`);
  return text;
}

export async function until(what: string, isDone: () => Promise<boolean> | boolean): Promise<void> {
  for (const end = performance.now() + WAIT_MS_MAX; !(await isDone()); await pause(POLL_MS)) {
    if (performance.now() > end) throw new Error(`timed out waiting until ${what}`);
  }
}

/** Repeats a script until it succeeds. */
export function untilSuccess(script: string): Promise<void> {
  return until(`${script} succeeds`, async () => (await attempt(script)).code === 0);
}

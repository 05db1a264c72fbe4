/**
 * Everything that a run starts or creates ends with it. However the run ends (normally, by an error or by a signal), each child is killed
 * by its process id. Then everything that was registered with {@link atEnd} is undone, the last first.
 *
 * Each child leads a process group of its own. Ctrl-C in a terminal therefore reaches only this process, and the children of children end,
 * too.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { EXIT } from './exit-codes.ts';

const children = new Set<ChildProcess>();
const expected = new Set<ChildProcess>();
const undo: (() => void)[] = [];
let gently: (() => void) | undefined;
/** How much of the output of a process is kept in case it fails, in characters. */
const SAID_MAX = 4000;

process.once('exit', () => {
  for (const child of children) killGroup(child);
  for (const work of undo.reverse()) work();
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => {
    const stop = gently ?? (() => process.exit(130));
    gently = undefined;
    stop();
  });
}

function killGroup({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // The process has ended, but its `exit` event has not come yet.
  }
}

/** Registers synchronous work for the end of this process, after its children are killed. */
export function atEnd(work: () => void): void {
  undo.push(work);
}

/** The first signal calls `stop`, so that a run can still print its results. The next signal ends the run at once. */
export function onFirstSignal(stop: () => void): void {
  gently = stop;
}

/** Ends the run with the reason in one line. */
export function giveUp(why: string): never {
  console.error(`bench: ${why}`);
  process.exit(EXIT.failed);
}

/** Ends a run that cannot begin. */
export function refuse(why: string): never {
  console.error(`bench: ${why}`);
  process.exit(EXIT.refused);
}

/** Starts a server. If it ends before {@link stop}, the run ends too. */
export function launch(
  name: string,
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): ChildProcess {
  return endsTheRun(name, start(command, args, env));
}

/** Starts a program of bench/ that communicates by messages, which may contain typed arrays. If it ends, the run ends, too. */
export function launchWorker(name: string, program: string): ChildProcess {
  const args = [...process.execArgv, program];
  return endsTheRun(name, start(process.execPath, args, {}, undefined, 'messages'));
}

/** Starts a program that reads its standard input. If it ends before {@link stop}, the run ends, too. */
export function launchWithInput(
  name: string,
  command: string,
  args: readonly string[],
): ChildProcess {
  return endsTheRun(name, start(command, args, {}, undefined, 'input'));
}

function endsTheRun(name: string, child: ChildProcess): ChildProcess {
  let said = '';
  const keep = (text: string) => {
    said = (said + text).slice(-SAID_MAX);
  };
  child.stdout?.on('data', keep);
  child.stderr?.on('data', keep);
  child.once('exit', (code, signal) => {
    if (!expected.has(child)) giveUp(`${name} ended early (${signal ?? code}): ${said}`);
  });
  return child;
}

/** A server is about to end. This must not end the run. */
export function mayEnd(child: ChildProcess): void {
  expected.add(child);
}

/** Asks a server to end, or kills it, and waits until it has ended. It may have ended before. */
export async function stop(
  child: ChildProcess,
  signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM',
): Promise<void> {
  mayEnd(child);
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = new Promise((resolve) => child.once('exit', resolve));
  child.kill(signal);
  await ended;
}

export async function stopAll(): Promise<void> {
  await Promise.all([...children].map((child) => stop(child)));
}

/** Runs a program to its end and returns what it printed. Throws unless it exits with one of `codes`. */
export function run(
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
  cwd?: string,
  codes: readonly number[] = [0],
): Promise<string> {
  const child = start(command, args, env, cwd);
  let output = '';
  let said = '';
  child.stdout?.on('data', (text: string) => {
    output += text;
  });
  child.stderr?.on('data', (text: string) => {
    said = (said + text).slice(-SAID_MAX);
  });
  return new Promise((resolve, reject) => {
    child.once('close', (code, signal) => {
      if (code !== null && codes.includes(code)) resolve(output);
      else
        reject(
          new Error(`${command} failed (${signal ?? code}): ${said}${output.slice(-SAID_MAX)}`),
        );
    });
  });
}

function start(
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  cwd?: string,
  channel?: 'messages' | 'input',
): ChildProcess {
  const child = spawn(command, args, {
    stdio: [
      channel === 'input' ? 'pipe' : 'ignore',
      'pipe',
      'pipe',
      ...(channel === 'messages' ? (['ipc'] as const) : []),
    ],
    serialization: 'advanced',
    detached: true,
    env: { ...process.env, ...env },
    cwd,
  });
  child.stdout?.setEncoding('utf8');
  child.stderr?.setEncoding('utf8');
  children.add(child);
  child.once('exit', () => children.delete(child));
  child.once('error', (error) => giveUp(`${command} did not start: ${error.message}`));
  return child;
}

import { printError } from './print.ts';

/** An expected failure of a command. Unless somebody catches it, the process ends as by {@link fail}. */
export class Failure extends Error {}

/** Exits with one line and the exit code of a command that was refused or has failed. */
export function fail(reason: string): never {
  notice(reason);
  process.exit(1);
}

/** Returns the result of `work`, or fails with `prefix` and the message of what it throws. */
export function orFail<T>(work: () => T, prefix = ''): T {
  try {
    return work();
  } catch (error) {
    return fail(prefix + (error as Error).message);
  }
}

/** The exit code of a node that was told to stop. One that has lost its data directory has made nothing durable. */
export function exitCodeOf({ node }: { node: { lostDirectory: string | undefined } }): number {
  return node.lostDirectory === undefined ? 0 : 1;
}

/** Tells the user something beside the output. Further lines, as of a stack trace, are indented, so that none passes for another message. */
export function notice(message: string): void {
  const [first, ...rest] = message.split('\n');
  printError(`flotilla: ${first}`, ...rest.map((line) => `  ${line}`));
}

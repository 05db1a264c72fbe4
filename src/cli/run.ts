import { CommanderError } from 'commander';
import { UNDECODABLE } from '../base/bytes/index.ts';
import { stayWarm } from '../platform/system/index.ts';
import { setTimeout } from '../platform/timers/index.ts';
import { Failure, fail } from './output/fail.ts';
import { printError } from './output/print.ts';
import { clipped } from './output/table.ts';
import { program } from './program.ts';

/** V8 neither uses nor fills its cache of compiled code once a flag has changed, so only a command that lasts changes any. In milliseconds. */
const LASTING_MS = 5_000;

/** Runs the command that the arguments of the process name. */
export async function run(): Promise<void> {
  // A command whose output is lost has failed. Nobody reads the reason if the reader of a pipe is gone, as in `flotilla status | head -1`.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') printError(`flotilla: the output is lost: ${error.message}`);
    process.exit(1);
  });
  // Node.js has put this character in place of each byte that is not UTF-8, and it must not be stored or compared instead of a letter.
  const misread = process.argv.slice(2).find((argument) => argument.includes(UNDECODABLE));
  if (misread !== undefined) fail(`an argument is not in UTF-8: ${clipped(misread)}`);
  setTimeout(stayWarm, LASTING_MS).unref();
  try {
    await program.parseAsync();
  } catch (error) {
    if (error instanceof Failure) fail(error.message);
    // The reason has been printed, or what was asked for, such as the help.
    if (!(error instanceof CommanderError)) throw error;
    process.exitCode = error.exitCode;
  }
}

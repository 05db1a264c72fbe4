import { CommanderError } from 'commander';
import { Failure, fail } from './fail.ts';
import { printError } from './print.ts';
import { program } from './program.ts';

/** Runs the command that the arguments of the process name. */
export async function run(): Promise<void> {
  // A command whose output is lost has failed. Nobody reads the reason if the reader of a pipe is gone, as in `flotilla status | head -1`.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') printError(`flotilla: the output is lost: ${error.message}`);
    process.exit(1);
  });
  try {
    await program.parseAsync();
  } catch (error) {
    if (error instanceof Failure) fail(error.message);
    // The reason has been printed, or what was asked for, such as the help.
    if (!(error instanceof CommanderError)) throw error;
    process.exitCode = error.exitCode;
  }
}

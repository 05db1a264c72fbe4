/** Exits with one line and the exit code of a command that was refused or has failed. */
export function fail(reason: string): never {
  console.error(`flotilla: ${reason}`);
  process.exit(1);
}

import { writeFileSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { readIfThere, syncDirectory } from '../system/index.ts';

/*
 * An environment in which damage was found must not be opened again. A restarted node would otherwise serve it until it meets the
 * damage again. Therefore, the first damage is written to a file beside that of LMDB before it is reported.
 */
const NAME = 'damaged';

/** Returns the damage that was found in this directory earlier, in one line. */
export function readDamageNote(directory: string): string | undefined {
  return readIfThere(join(directory, NAME));
}

/** Writes the note synchronously, since the process may be about to exit. An earlier note is kept. */
export function writeDamageNote(directory: string, text: string): void {
  try {
    writeFileSync(join(directory, NAME), text, { flag: 'wx', mode: 0o600, flush: true });
  } catch {
    // There is a note already, or there is no space for one. In the second case, the damage is found again after the start.
  }
}

export function setAsidePath(directory: string): string {
  return `${directory}.damaged`;
}

/** Moves a damaged environment to `DIRECTORY.damaged`, where an operator can examine it. An empty one is opened next. */
export async function setAside(directory: string): Promise<void> {
  const aside = setAsidePath(directory);
  await rm(aside, { recursive: true, force: true });
  await rename(directory, aside);
  await syncDirectory(dirname(directory));
}

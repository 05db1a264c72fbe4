/**
 * A process that takes the lock of a directory repeatedly, and checks that no other process has it at the same time. It releases
 * the lock or ends while it has it. The arguments are the directory and the duration in milliseconds. It prints how often it had
 * the lock, or `TWICE`.
 */
import { closeSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DirectoryLockedError, lockWithin } from '../../../src/platform/system/lock-within.ts';

const [directory = '', duration = '0'] = process.argv.slice(2);
const busy = join(directory, 'busy');
const end = performance.now() + Number(duration);
let held = 0;
while (performance.now() < end) {
  try {
    const lock = await lockWithin(directory);
    try {
      closeSync(openSync(busy, 'wx'));
    } catch {
      process.stdout.write('TWICE\n');
      process.exit(1);
    }
    held++;
    await new Promise((resolve) => setTimeout(resolve, Math.random() * 3));
    rmSync(busy);
    if (held > 20 && Math.random() < 0.1) {
      process.stdout.write(`${held}\n`, () => process.kill(process.pid, 'SIGKILL'));
      await new Promise(() => {});
    }
    await lock?.release();
  } catch (error) {
    if (!(error instanceof DirectoryLockedError)) throw error;
  }
}
process.stdout.write(`${held}\n`);

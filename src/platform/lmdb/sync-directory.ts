import { open } from 'node:fs/promises';

/**
 * Makes created, renamed and removed names durable. Windows has no such call, and there names are durable as soon as they are
 * changed.
 */
export async function syncDirectory(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

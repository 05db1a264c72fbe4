import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { performance } from '../../platform/timers/index.ts';
import { pause } from '../client/index.ts';

const SKIPPED = /^(\..*|node_modules|__pycache__|cdk\.out)$/;
const POLL_MS = 300;
/** A large tree is polled less often, so that it takes at most this share of the time. */
const POLL_SHARE = 0.05;

/** The interpreter of the active virtual environment, of the nearest `.venv` or `venv` in or above `directory`, or on the PATH. */
export function interpreterFor(directory: string): string | undefined {
  const { VIRTUAL_ENV, PATH = '' } = process.env;
  const environments = VIRTUAL_ENV ? [VIRTUAL_ENV] : [];
  for (let folder = directory; folder !== dirname(folder); folder = dirname(folder))
    environments.push(join(folder, '.venv'), join(folder, 'venv'));
  return [...environments.map((one) => join(one, 'bin')), ...PATH.split(delimiter)]
    .map((folder) => join(folder, 'python3'))
    .find(existsSync);
}

/** Calls `onChange` now, and whenever a `.py` file below the directories has changed. Resolves with the function that ends the watching. */
export async function watchPython(
  directories: readonly string[],
  onChange: () => void,
): Promise<() => void> {
  const ended = new AbortController();
  let last: string | undefined;
  const poll = async () => {
    const began = performance.now();
    const fingerprint = (await Promise.all(directories.map(fingerprintOf))).join();
    if (ended.signal.aborted) return;
    if (fingerprint !== last) onChange();
    last = fingerprint;
    const pauseMs = Math.max(POLL_MS, (performance.now() - began) / POLL_SHARE);
    void pause(pauseMs, ended.signal).then(poll);
  };
  await poll();
  return () => ended.abort();
}

/** A text that changes with the `.py` files below a directory, apart from those of virtual environments. */
async function fingerprintOf(directory: string): Promise<string> {
  const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
  if (entries.some(({ name }) => name === 'pyvenv.cfg')) return '';
  const fingerprints = entries.map(async (entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return SKIPPED.test(entry.name) ? '' : fingerprintOf(path);
    const status = path.endsWith('.py') && (await stat(path).catch(() => undefined));
    return status ? `${path} ${status.mtimeMs} ${status.size}\n` : '';
  });
  return (await Promise.all(fingerprints)).join('');
}

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

interface Package {
  readonly version: string;
  /** The directory with the built console. */
  readonly consoleDirectory: string;
}

let found: Package | undefined;

/** Finds the package that this code belongs to. The code may run from the source, from dist/, or from one of the bundles there. */
export function ownPackage(): Package {
  if (found) return found;
  // In the CommonJS bundle this is a path.
  const url = import.meta.url;
  let root = dirname(url.startsWith('file:') ? fileURLToPath(url) : url);
  while (!existsSync(join(root, 'package.json')) && dirname(root) !== root) root = dirname(root);
  const manifest = readFileSync(join(root, 'package.json'), 'utf8');
  const { version } = JSON.parse(manifest) as { version: string };
  found = { version, consoleDirectory: join(root, 'dist', 'console') };
  return found;
}

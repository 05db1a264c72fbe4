// A part of `npm run build`: console/ to dist/console/, with a compressed copy beside each file. It does nothing if the sources are
// those of the last build.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';

const OUTPUT = 'dist/console';
const STAMP = 'node_modules/.cache/console-sources';
/** The console shares the code for values and file formats with the server. */
const FOLDERS = ['console', 'src/formats', 'src/item', 'src/bytes', 'src/invariant', 'src/levels'];

const hash = createHash('sha256');
for (const file of [...FOLDERS.flatMap(filesIn), 'package-lock.json', import.meta.filename]) {
  if (existsSync(file)) hash.update(`${file}\0`).update(readFileSync(file));
}
const sources = hash.digest('hex');

if (!existsSync(join(OUTPUT, 'index.html.gz')) || lastSources() !== sources) {
  rmSync(STAMP, { force: true });
  // Vitest sets another value, and what the tests run must be what ships.
  process.env.NODE_ENV = 'production';
  const { build } = await import('vite');
  await build({ configFile: 'console/vite.config.mjs', configLoader: 'native' });
  for (const file of filesIn(OUTPUT)) {
    writeFileSync(`${file}.gz`, gzipSync(readFileSync(file), { level: 9 }));
  }
  mkdirSync(dirname(STAMP), { recursive: true });
  writeFileSync(STAMP, sources);
}

function lastSources() {
  return existsSync(STAMP) ? readFileSync(STAMP, 'utf8') : undefined;
}

function filesIn(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

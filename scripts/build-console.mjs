// A part of every build: console/ to dist/console/, with a compressed copy beside each file. It does nothing if the sources are
// those of the last build.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { gzipSync } from 'node:zlib';
import { digestOf, filesIn } from './digest.mjs';

const OUTPUT = 'dist/console';
const STAMP = 'node_modules/.cache/console-sources.json';
/** The console shares code with the server, such as that for values and file formats. The stamp lists the files that the last build used. */
const last = existsSync(STAMP) ? JSON.parse(readFileSync(STAMP, 'utf8')) : { shared: [] };

if (!existsSync(join(OUTPUT, 'index.html.gz')) || last.digest !== digestWith(last.shared)) {
  rmSync(STAMP, { force: true });
  // Vitest sets another value, and what the tests run must be what ships.
  process.env.NODE_ENV = 'production';
  const { build } = await import('vite');
  const shared = [];
  const listShared = {
    name: 'list-shared',
    moduleParsed({ id }) {
      const file = relative('.', id);
      if (file.startsWith(`src${sep}`)) shared.push(file);
    },
  };
  await build({
    configFile: 'console/vite.config.mjs',
    configLoader: 'native',
    plugins: [listShared],
  });
  for (const file of filesIn(OUTPUT)) {
    writeFileSync(`${file}.gz`, gzipSync(readFileSync(file), { level: 9 }));
  }
  mkdirSync(dirname(STAMP), { recursive: true });
  writeFileSync(STAMP, JSON.stringify({ shared, digest: digestWith(shared) }));
}

function digestWith(shared) {
  return digestOf([...filesIn('console'), ...shared, 'package-lock.json', import.meta.filename]);
}

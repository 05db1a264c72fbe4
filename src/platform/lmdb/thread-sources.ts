// Every build replaces this module by one that has the finished texts (scripts/bundle.mjs). What follows runs only from the source, as in
// benchmarks through tsx.
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

type Sources = Readonly<Record<'writer' | 'reader', string>>;

let sources: Sources | undefined;

/**
 * The programs of the threads: `writer-main.ts` and `reader-main.ts`, each bundled with its imports. A thread starts from a text and not
 * from a file, so that the library needs no file beside it.
 */
export function threadSources(): Sources {
  const script = fileURLToPath(new URL('../../../scripts/build-threads.mjs', import.meta.url));
  sources ??= JSON.parse(execFileSync(process.execPath, [script], { encoding: 'utf8' })) as Sources;
  return sources;
}

/**
 * The programs that a node runs beside its event loop, each bundled with its imports into one text. A thread or a worker starts from a text
 * and not from a file, so that the library needs no file beside it, and a node that runs during an update of the package keeps its own build.
 *
 * Every build replaces this module by one that has the finished texts (scripts/bundle.mjs). What follows runs only from the source, as in
 * benchmarks.
 */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/** These are `lmdb/writer-main.ts`, `lmdb/reader-main.ts` and `startup/worker-main.ts`. */
type Program = 'writer' | 'reader' | 'worker';

let texts: Readonly<Record<Program, string>> | undefined;

export function programText(name: Program): string {
  const script = fileURLToPath(new URL('../../../scripts/build-programs.mjs', import.meta.url));
  const options = { encoding: 'utf8', maxBuffer: Number.POSITIVE_INFINITY } as const;
  texts ??= JSON.parse(execFileSync(process.execPath, [script], options)) as Record<
    Program,
    string
  >;
  return texts[name];
}

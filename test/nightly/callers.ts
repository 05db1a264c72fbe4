// Makes test/callers.txt from the records of record-calls.ts: which files of tests matter for each folder of the source?
//
// Nearly every world calls nearly every module, so a call alone says little. Each function therefore has one point, which the files that
// call it share. A file that is the only one to call ten functions of a folder has ten points there.
//
// Real processes run bundles without source maps, so functions are told apart by their names. A name that two folders declare is left out.
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Calls } from './record-calls.ts';

/** A function, a class, a constant at the top level, or a method. */
const DECLARATION =
  /^(?:export )?(?:async )?(?:function\*?|(?:abstract )?class|const) (\w+)|^ {2}(?:static |override |protected |async |get |\*)*(#?\w+)[(<]/gm;
/** More files would not fit into the run for one module. */
const FILES_OF_FOLDER_MAX = 40;

export class Callers {
  /** The folder that declares each name, or undefined if several do. */
  readonly #folders = new Map<string, string | undefined>();
  readonly #callers = new Map<string, Set<string>>();

  constructor(source: string) {
    for (const file of globSync('**/*.ts', { cwd: source })) {
      const folder = dirname(file);
      const declarations = readFileSync(join(source, file), 'utf8').matchAll(DECLARATION);
      for (const [, top, name = top ?? ''] of declarations) {
        const isShared = this.#folders.has(name) && this.#folders.get(name) !== folder;
        this.#folders.set(name, isShared ? undefined : folder);
      }
    }
  }

  add({ test, names }: Pick<Calls, 'test' | 'names'>): void {
    if (test === undefined) return;
    for (const name of names)
      this.#callers.getOrInsertComputed(name.replace(/^get /, ''), () => new Set()).add(test);
  }

  /** A line for each folder, such as `cluster/jobs/shards worlds/resharding=12.5 process/nodes=3.1`. */
  text(): string {
    const folders = new Map<string, Map<string, number>>();
    for (const [name, tests] of this.#callers) {
      const folder = this.#folders.get(name);
      if (folder === undefined) continue;
      const points = folders.getOrInsertComputed(folder, () => new Map());
      for (const test of tests) points.set(test, (points.get(test) ?? 0) + 1 / tests.size);
    }
    const lines = Array.from(folders, ([folder, points]) => {
      const best = [...points].sort(([a, ofA], [b, ofB]) => ofB - ofA || a.localeCompare(b));
      const words = best.slice(0, FILES_OF_FOLDER_MAX).map(([test, sum]) => {
        const name = test.slice('test/'.length, -'.test.ts'.length);
        return `${name}=${Number(sum.toPrecision(2))}`;
      });
      return `${folder} ${words.join(' ')}\n`;
    });
    return lines.sort().join('');
  }
}

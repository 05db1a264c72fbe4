// Sums up the records of record-calls.ts: which functions of the portable layers has no process called?
import { readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Calls } from './record-calls.ts';

/** The bundles of real processes are not counted, so the layers that need real processes are left out. */
const LAYERS = ['api', 'cluster', 'state', 'storage', 'raft', 'base'];

/** V8 reports the initial values of the fields of a class as functions. */
const INITIALIZERS = /^<(instance_members|static)_initializer>$/;

interface Seen {
  readonly name: string;
  isCalled: boolean;
}

export class Coverage {
  readonly #dist: string;
  /** The functions of each compiled file, by their offsets. V8 does not list those inside of a function that was never called. */
  readonly #files = new Map<string, Map<number, Seen>>();

  constructor(dist: string) {
    this.#dist = dist;
  }

  add({ scripts }: Calls): void {
    const prefix = `${pathToFileURL(this.#dist)}/`;
    for (const { url, functions } of scripts) {
      const file = url.slice(prefix.length);
      if (!url.startsWith(prefix) || !LAYERS.includes(layerOf(file))) continue;
      const known = this.#files.get(file) ?? new Map<number, Seen>();
      this.#files.set(file, known);
      for (const { functionName, ranges } of functions) {
        if (INITIALIZERS.test(functionName)) continue;
        const { startOffset = 0, count = 0 } = ranges[0] ?? {};
        const seen = known.get(startOffset) ?? { name: functionName, isCalled: false };
        seen.isCalled ||= count > 0;
        known.set(startOffset, seen);
      }
    }
  }

  /** A line for each layer. */
  summary(): string[] {
    return LAYERS.map((layer) => {
      const all = [...this.#files]
        .filter(([file]) => layerOf(file) === layer)
        .flatMap(([, functions]) => [...functions.values()]);
      const called = all.filter(({ isCalled }) => isCalled).length;
      return `${layer}: ${called} of ${all.length} functions were called`;
    });
  }

  /** The place in the source of each function that was never called. */
  uncalled(): string[] {
    return [...this.#files.keys()].sort().flatMap((file) => {
      const path = join(this.#dist, file);
      const text = readFileSync(path, 'utf8');
      const map = new SourceMap(JSON.parse(readFileSync(`${path}.map`, 'utf8')));
      return [...(this.#files.get(file) ?? [])]
        .filter(([, { isCalled }]) => !isCalled)
        .sort(([a], [b]) => a - b)
        .map(([offset, { name }]) => {
          const lines = text.slice(0, offset).split('\n');
          const entry = map.findEntry(lines.length - 1, lines.at(-1)?.length ?? 0);
          const line = 'originalLine' in entry ? entry.originalLine + 1 : 1;
          return `src/${file.replace(/\.js$/, '.ts')}:${line} ${name || '(anonymous)'}`;
        });
    });
  }
}

const layerOf = (file: string) => file.slice(0, file.indexOf('/'));

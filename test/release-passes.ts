// The record of what has passed in `.ci/release`. A file's pass holds until one of its own inputs changes.
//
// The inputs of every file are Node.js and the product: all that lies outside of test/, bench/ and the manual. To these, a file adds the
// code in test/ and bench/ that it names, directly or through other files. If any of that names a page, the whole manual is an input. Data,
// such as a fixture, and programs that no file names are inputs of all files that use or name their folder.
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

const MANUAL = /^docs\/|\.md$/;
const NAMES_MANUAL = /\.md['`]|['`/]docs\/|\/docs['`]/;
/** The folder is bench/, or one directly below test/. */
const IN_FOLDER = /^(bench|test\/[^/]+)\//;
const CODE = /\.(ts|mjs)$/;
const NAME_OF_CODE = /[\w./-]+\.(?:ts|mjs)(?=['`?])/g;
const WORD_OF_PATH = /(?<=[/'`])[\w-]+(?=[/'`])/g;
const IMPORT_OF_SOURCE = /'(?:\.\.\/)+src\/[^']*'/g;
const ENTRY = /\.test\.ts$|\/main\.ts$/;
/** These read all files: the static checks, and the tests of the repository's own rules. */
const READS_ALL = /^scripts\/|^test\/house\//;
/** These choose and order the tests, and change no result. */
const RECORDS = /^test\/[^/]+\.txt$/;

/** What the text of a file refers to. Too much only repeats a test, so the text is searched and not parsed. */
interface Mentions {
  /** The paths that it may import or start. */
  readonly code: readonly string[];
  /** The words that may be names of folders, including those of its own path. */
  readonly words: ReadonlySet<string>;
  readonly namesManual: boolean;
}

interface Pass {
  /** The digest of the file's inputs. */
  readonly inputs: string;
  /** The number of its tests. */
  readonly tests: number;
}

/** The passes in the working tree at `root`. They are kept in its git directory, which `npm ci` does not clear. */
export class Passes {
  readonly #path: string;
  readonly #passes: Record<string, Pass>;
  /** The digest of each file, from the time when the run began. */
  readonly #digests = new Map<string, string>();
  /** Those of each file of code in test/ and bench/, and of the configuration of Vitest. */
  readonly #mentions = new Map<string, Mentions>();
  readonly #common: ReadonlySet<string>;
  /** The files that no test or program names, by their folders. */
  readonly #unnamed: ReadonlyMap<string, readonly string[]>;

  constructor(root: string) {
    const git = (...args: string[]) =>
      execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 });
    const files = git('ls-files', '-z', '--cached', '--others', '--exclude-standard')
      .split('\0')
      .filter((file) => file && !RECORDS.test(file) && existsSync(join(root, file)))
      .sort();
    for (const file of files) {
      const bytes = readFileSync(join(root, file));
      this.#digests.set(file, hash('sha256', bytes));
      if (CODE.test(file) && /^(test\/|bench\/|vitest\.config)/.test(file))
        this.#mentions.set(file, mentionsIn(file, bytes.toString()));
    }
    const source = files.filter((file) => !MANUAL.test(file));
    this.#common = this.#withNamed(source.filter((file) => !IN_FOLDER.test(file)));
    const entries = source.filter((file) => ENTRY.test(file) && !READS_ALL.test(file));
    const named = this.#withNamed(entries);
    const unnamed = source.filter(
      (file) => IN_FOLDER.test(file) && !named.has(file) && !ENTRY.test(file),
    );
    this.#unnamed = Map.groupBy(unnamed, (file) => IN_FOLDER.exec(file)?.[1] ?? '');
    this.#path = join(git('rev-parse', '--absolute-git-dir').trim(), 'passed-files.json');
    this.#passes = existsSync(this.#path) ? JSON.parse(readFileSync(this.#path, 'utf8')) : {};
  }

  /** The number of tests with which the file has passed for its present inputs. Undefined if it must run. */
  testsOf(file: string): number | undefined {
    const pass = this.#passes[file];
    return pass && pass.inputs === this.#digestOfInputs(file) ? pass.tests : undefined;
  }

  /** Notes that these files have passed, each with this number of tests. */
  record(passed: ReadonlyMap<string, number>): void {
    for (const [file, tests] of passed)
      this.#passes[file] = { inputs: this.#digestOfInputs(file), tests };
    writeFileSync(this.#path, JSON.stringify(this.#passes));
  }

  inputsOf(entry: string): string[] {
    const all = [...this.#digests.keys()];
    if (READS_ALL.test(entry)) return all;
    const own = this.#withNamed([entry]);
    const mentions = [...own].flatMap((file) => this.#mentions.get(file) ?? []);
    const unnamed = [...this.#unnamed].flatMap(([folder, files]) =>
      mentions.some(({ words }) => words.has(basename(folder))) ? files : [],
    );
    const inputs = own.union(this.#common).union(this.#withNamed(unnamed));
    const readsManual = mentions.some(({ namesManual }) => namesManual);
    return all.filter((file) => (MANUAL.test(file) ? readsManual : inputs.has(file)));
  }

  #digestOfInputs(entry: string): string {
    const lines = this.inputsOf(entry).map((file) => `${file} ${this.#digests.get(file)}`);
    return hash('sha256', [process.version, ...lines].join('\n'));
  }

  /** These files, and all code in test/ and bench/ that they import or start. */
  #withNamed(files: readonly string[]): Set<string> {
    const found = new Set(files);
    for (const file of found)
      for (const path of this.#mentions.get(file)?.code ?? [])
        if (this.#mentions.has(path)) found.add(path);
    return found;
  }
}

function mentionsIn(file: string, text: string): Mentions {
  const names = text.match(NAME_OF_CODE) ?? [];
  return {
    // A name begins at the folder of its file, or at the root.
    code: names.flatMap((name) => [join(dirname(file), name), name]),
    words: new Set(`/${file} ${text.replace(IMPORT_OF_SOURCE, '')}`.match(WORD_OF_PATH)),
    namesManual: NAMES_MANUAL.test(text),
  };
}

import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const REPOSITORY = join(import.meta.dirname, '../../..');
export const EXAMPLES = join(REPOSITORY, 'examples');

export const PAGE = ['docs/library.md', 'docs/internals/raft-host.md']
  .map((page) => readFileSync(join(REPOSITORY, page), 'utf8'))
  .join('\n');

export interface Block {
  readonly language: string;
  readonly text: string;
}

export const BLOCKS: readonly Block[] = [...PAGE.matchAll(/^```(\w*)\n(.*?)^```$/gms)].map(
  ([, language = '', text = '']) => ({ language, text }),
);

/** A block that imports what it needs is a whole program. All others are parts of the examples. */
export const PROGRAMS = BLOCKS.filter(
  ({ language, text }) => language === 'js' && text.startsWith('import '),
);

/** A project of its own that has the package, and what the page uses beside it, in its node_modules; with a copy of the examples. */
export function makeProject(): string {
  const project = mkdtempSync(join(tmpdir(), 'flotilla-library-'));
  const modules = join(project, 'node_modules');
  mkdirSync(modules);
  symlinkSync(REPOSITORY, join(modules, 'flotilla'));
  symlinkSync(join(REPOSITORY, 'node_modules/@aws-sdk'), join(modules, '@aws-sdk'));
  cpSync(EXAMPLES, join(project, 'examples'), { recursive: true });
  return project;
}

/** The text of all examples without indentation, as the page has it. */
export function exampleLines(): string {
  const files = readdirSync(EXAMPLES, { recursive: true, encoding: 'utf8' });
  const texts = files
    .filter((file) => file.endsWith('.mjs'))
    .map((file) => readFileSync(join(EXAMPLES, file), 'utf8'));
  return flat(texts.join('\n'));
}

export function flat(text: string): string {
  return text.replaceAll(/^[ \t]+/gm, '');
}

import { readUserFile } from '../../platform/system/index.ts';
import { errorAt } from './error-at.ts';

/** An error at a member of a template. `path` has the names that lead to it, and `word` is the name or value that is wrong. */
export class Mistake extends Error {
  readonly path: readonly string[];
  readonly word: string | undefined;

  constructor(path: readonly string[], message: string, word?: string) {
    super(message);
    this.path = path;
    this.word = word;
  }
}

/**
 * Puts the file before an error, and the line before a mistake. Aliases, loops, variables and nested stacks move a member from where it is
 * written, so this takes the member of its name, in any of the files, that has the most of its path around it.
 */
export async function withLocation(error: unknown, files: readonly string[]): Promise<Error> {
  let best = { score: 0, place: files[0] ?? 'tables' };
  let mistake = error;
  while (mistake instanceof Error && !(mistake instanceof Mistake)) mistake = mistake.cause;
  if (!(mistake instanceof Mistake)) return errorAt(best.place, error);
  const { path, word } = mistake;
  const { isPair, isScalar, LineCounter, parseAllDocuments, visit } = await import('yaml');
  const names = path.flatMap((name) => [name, ...name.split('-')]);
  for (const file of files) {
    const lineCounter = new LineCounter();
    const options = { lineCounter, schema: 'failsafe', uniqueKeys: false } as const;
    for (const document of parseAllDocuments(readUserFile(file), options))
      visit(document, {
        Pair(_, { key, value }, owners) {
          if (!isScalar(key) || key.value !== path.at(-1)) return;
          const around = owners.filter((one) => isPair(one) && names.includes(String(one.key)));
          const score = 1 + around.length + (String(value) === word ? names.length : 0);
          const { line } = lineCounter.linePos(key.range?.[0] ?? 0);
          if (score > best.score) best = { score, place: `${file}: line ${line}` };
        },
      });
  }
  return errorAt(best.place, error);
}

/** Undefined if it throws. */
export function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

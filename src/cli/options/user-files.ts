import { checkJson, readUserFile } from '../../platform/system/index.ts';
import { orFail } from '../output/fail.ts';

/** Reads a file that the user has named. If that fails, the process exits with one line. */
export function readText(file: string): string {
  return orFail(() => readUserFile(file));
}

/** Like {@link readText}, for a file that must be valid JSON. A condition with a misread letter would never match. */
export function readJsonText(file: string): string {
  const text = readText(file);
  orFail(() => checkJson(file, text));
  return text;
}

import { checkJson, readUserFile } from '../../platform/system/index.ts';
import { fail } from '../output/fail.ts';

/** Reads a file that the user has named. If that fails, the process exits with one line. */
export function readText(file: string): string {
  try {
    return readUserFile(file);
  } catch (error) {
    return fail((error as Error).message);
  }
}

/** Like {@link readText}, for a file that must be valid JSON. A condition with a misread letter would never match. */
export function readJsonText(file: string): string {
  const text = readText(file);
  try {
    checkJson(file, text);
  } catch (error) {
    fail((error as Error).message);
  }
  return text;
}

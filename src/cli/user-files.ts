import { readTextFileSync, UNDECODABLE } from '../platform/index.ts';
import { fail } from './fail.ts';
import { jsonFault } from './json-fault.ts';

/** Reads a file that the user has named. If that fails, the process exits with one line. */
export function readText(file: string): string {
  try {
    return readTextFileSync(file);
  } catch (error) {
    return fail(`can not read ${file}: ${(error as Error).message}`);
  }
}

/** Like {@link readText}, for a file that must be valid JSON. */
export function readJsonText(file: string): string {
  const text = readText(file);
  // A condition with a misread letter would never match.
  const line = text.split('\n').findIndex((one) => one.includes(UNDECODABLE)) + 1;
  if (line > 0) fail(`${file}: line ${line} is not in UTF-8 or UTF-16: save the file as UTF-8`);
  const fault = jsonFault(text);
  return fault === undefined ? text : fail(`${file} is not valid JSON: ${fault}`);
}

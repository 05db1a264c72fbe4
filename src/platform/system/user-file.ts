import { UNDECODABLE } from '../../base/bytes/index.ts';
import { jsonFault } from '../../base/json/index.ts';
import { readTextFileSync } from './text-file.ts';

// These functions throw errors of one line that names the file.

/** Reads a file that the user has named. */
export function readUserFile(file: string): string {
  try {
    return readTextFileSync(file);
  } catch (error) {
    throw new Error(`cannot read ${file}: ${(error as Error).message}`);
  }
}

/** Refuses the text of a file if a letter in it may have been misread. */
export function checkDecoded(file: string, text: string): void {
  const line = text.split('\n').findIndex((one) => one.includes(UNDECODABLE)) + 1;
  if (line > 0) {
    throw new Error(`${file}: line ${line} is not in UTF-8 or UTF-16: save the file as UTF-8`);
  }
}

/** Refuses the text of a file if it is not valid JSON. */
export function checkJson(file: string, text: string): void {
  checkDecoded(file, text);
  try {
    JSON.parse(text);
  } catch {
    throw new Error(`${file} is not valid JSON: ${jsonFault(text)}`);
  }
}

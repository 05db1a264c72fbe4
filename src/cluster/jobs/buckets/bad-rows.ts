import { utf8, utf8Text } from '../../../base/bytes/index.ts';
import type { TransferTask } from './transfer-task.ts';

/** A line in the list of an import's bad rows. Without `line`, it stands for the rest of the object. */
export interface BadRow {
  readonly object: string;
  readonly line: number | undefined;
  readonly reason: string;
}

/** The maximum number of bad rows that the store lists, and the number of characters that the response spends on them. All are counted. */
export const LISTED_MAX = 100_000;
const NAMED_LENGTH_MAX = 1_000;
const MORE = '; …';

export function formatBadRow({ object, line, reason }: BadRow): string {
  return `${JSON.stringify({ object, line, reason })}\n`;
}

export function encodeBadRows(rows: readonly BadRow[]): Uint8Array {
  return utf8(rows.map(formatBadRow).join(''));
}

export function decodeBadRows(bytes: Uint8Array): BadRow[] {
  return utf8Text(bytes)
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as BadRow);
}

/** Writes a file of the list that users read. It is named by the number of its first row, so that a repeated attempt replaces it. */
export function publishBadRows(
  { folders, job }: TransferTask,
  before: number,
  rows: readonly BadRow[],
): Promise<void> {
  const name = `${String(before + 1).padStart(6, '0')}.jsonl`;
  return folders.errorsOf(job.id).putNamed(name, encodeBadRows(rows));
}

/** Extends the text that names the first bad rows, as far as it has room. */
export function withProblems(
  problems: string | undefined,
  rows: readonly BadRow[],
): string | undefined {
  let text = problems;
  for (const { object, line, reason } of rows) {
    if (text?.endsWith(MORE)) break;
    const named = `${JSON.stringify(object)}${line === undefined ? '' : `, line ${line}`}: ${reason}`;
    const all = text === undefined ? named : `${text}; ${named}`;
    text = all.length <= NAMED_LENGTH_MAX ? all : (text ?? named) + MORE;
  }
  return text;
}

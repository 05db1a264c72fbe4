import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { tryParseJson } from '../../tools/client/portable.ts';
import { FORMAT, fileName, fileNumbers, follows, type Link, linkOf } from './chain.ts';

const FAULTS_MAX = 20;

export interface Verification {
  /** The first faults, each with its place. The log is intact if there are none. */
  readonly faults: string[];
  /** The number of the oldest record that is still there. */
  first: number | undefined;
  last: Link | undefined;
  /** The records that the node could not write, by its own count. */
  lost: number;
  /** The number of starts without a preceding clean stop. The last records before each may be missing. */
  crashes: number;
}

/** Checks the chain, also while a node writes to it. With `expected`, some record must have this hash. Rejects if a file cannot be read. */
export async function verifyAuditLog(directory: string, expected?: string): Promise<Verification> {
  const found: Verification = {
    faults: [],
    first: undefined,
    last: undefined,
    lost: 0,
    crashes: 0,
  };
  const fault = (text: string) => found.faults.length < FAULTS_MAX && found.faults.push(text);
  let isExpectedSeen = expected === undefined;
  let isRunning = false;
  const names = (await fileNumbers(directory)).map(fileName);
  for (const name of names) {
    const lines = (await readFile(join(directory, name), 'utf8')).split('\n');
    if (lines.pop() !== '' && name !== names.at(-1)) fault(`${name}: the last line is incomplete`);
    for (const [i, line] of lines.entries()) {
      const link = linkOf(line);
      const record = link && recordOf(line);
      if (!link || !record) {
        fault(`${name}:${i + 1}: this is no record of a known format`);
        continue;
      }
      const previous = found.last ?? { seq: link.seq - 1, hash: String(record['previous']) };
      if (!follows(previous, line, link)) {
        const what =
          link.seq === previous.seq + 1
            ? 'has the wrong hash'
            : `comes after record ${previous.seq}`;
        fault(`${name}:${i + 1}: record ${link.seq} ${what}`);
      }
      found.first ??= link.seq;
      found.last = link;
      isExpectedSeen ||= link.hash === expected;
      if (record['event'] === 'lost') found.lost += Number(record['records']);
      if (record['event'] === 'start' && isRunning) found.crashes++;
      if (record['event'] !== 'file') isRunning = record['event'] !== 'stop';
    }
  }
  if (!found.last) fault(`${directory} has no records`);
  else if (!isExpectedSeen) fault(missingHashText(expected));
  return found;
}

export function missingHashText(expected: string | undefined): string {
  return `no record has the hash ${expected}`;
}

function recordOf(line: string): Readonly<Record<string, unknown>> | undefined {
  const record = tryParseJson(line) as Record<string, unknown> | undefined;
  return record?.['event'] === 'file' && record['format'] !== FORMAT ? undefined : record;
}

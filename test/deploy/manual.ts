import { readFileSync } from 'node:fs';
import { PROGRAM } from '../process/processes.ts';
import { run } from './programs.ts';

/** Runs those lines of a block of the manual that set variables or call `flotilla`, in a directory. It starts no node. */
export function runFlotillaLines(block: string, directory: string): void {
  const lines = block.replaceAll('\\\n', '').split('\n');
  const script = [
    'set -e; cd "$1"; node=$2; program=$3',
    'flotilla() { "$node" "$program" "$@"; }',
    ...lines
      .map((line) => line.replace(/^npx /, ''))
      .filter((line) => /^(flotilla (?!start)|\w+=)/.test(line)),
  ];
  run('sh', '-c', script.join('\n'), 'sh', directory, process.execPath, PROGRAM);
}

/** The directory that the manual uses for the audit log. */
export function auditDirectory(): string {
  const [, directory] =
    /flotilla audit verify (\S+)/.exec(readFileSync('docs/audit.md', 'utf8')) ?? [];
  if (directory === undefined) throw new Error('docs/audit.md names no directory');
  return directory;
}

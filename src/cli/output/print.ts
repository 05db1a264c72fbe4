// The one place where commands print. Names, values and errors come from files, clients and servers, and may have characters that command a
// terminal, break a line or reverse it. Text for people is always escaped, since a log is read in a terminal later. Data is escaped only on
// its way to a terminal, and is exact in a pipe or file.

import { styleText } from 'node:util';
import { printable } from '../../base/bytes/index.ts';

type Style = Parameters<typeof styleText>[0];

const ESCAPE = '\u001b';
/** Stands for the escape character of our own colours until they are printed. Foreign text cannot guess it. */
const MARK = `\uffff${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}`;
const COLOURS = new RegExp(`${MARK}\\[\\d+m`, 'g');

/** A chunk of data may end within a character. */
const decoder = new TextDecoder();
let hasProgressLine = false;

/** Adds colours if the output is a terminal. Only the functions of this file can print the result. */
export function styled(style: Style, text: string): string {
  if (!process.stdout.isTTY) return text;
  const [open, close] = styleText(style, '|').replaceAll(ESCAPE, MARK).split('|');
  return text.replace(/[^\n]+/g, (line) => `${open}${line}${close}`);
}

/** The number of characters that are printed for one line. */
export function widthOf(line: string): number {
  return printable(line.replace(COLOURS, '')).length;
}

/** Prints each argument as one line of the standard output. */
export function print(...lines: readonly string[]): void {
  endProgressLine();
  console.log(terminalText(lines));
}

/** Prints a text whose line breaks are meant, such as a table. */
export function printPage(text: string): void {
  endProgressLine();
  console.log(terminalText(text.split('\n')));
}

/** Prints each argument as one line of the standard error. */
export function printError(...lines: readonly string[]): void {
  endProgressLine();
  console.error(terminalText(lines));
}

export function printJson(value: unknown, indent?: number): void {
  endProgressLine();
  const json = JSON.stringify(value, null, indent);
  console.log(process.stdout.isTTY ? forTerminal(json) : json);
}

/** Prints items or records in UTF-8. Resolves when the reader has taken them, which a pager may do much later. */
export function printData(chunk: string | Uint8Array): Promise<unknown> {
  const text = () => (typeof chunk === 'string' ? chunk : decoder.decode(chunk, { stream: true }));
  const data = process.stdout.isTTY ? forTerminal(text()) : chunk;
  return new Promise((written) => process.stdout.write(data, written));
}

/** Escapes data but for its line breaks and tabs. JSON means the same afterwards. */
export function forTerminal(data: string): string {
  return data.replace(/(?:[^\t\r\n]|\r(?!\n))+/g, printable);
}

export function clearScreen(): void {
  process.stdout.write(`${ESCAPE}[2J${ESCAPE}[H`);
}

/** Shows a line in the terminal of the standard error, until the next thing is printed. */
export function showProgressLine(text: string): void {
  const line = printable(text).slice(0, (process.stderr.columns || 80) - 1);
  process.stderr.write(`\r${line}${ESCAPE}[K`);
  hasProgressLine = true;
}

export function endProgressLine(): void {
  if (hasProgressLine) process.stderr.write(`\r${ESCAPE}[K`);
  hasProgressLine = false;
}

function terminalText(lines: readonly string[]): string {
  return lines.map(printable).join('\n').replaceAll(MARK, ESCAPE);
}

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { UNDECODABLE } from '../../../src/base/bytes/index.ts';
import {
  appendLineSync,
  readTextFile,
  readTextFileSync,
} from '../../../src/platform/system/index.ts';
import { ENCODINGS, REFUSED_ENCODINGS } from '../../support/encodings.ts';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-text-'));
const file = join(directory, 'file');
afterAll(() => rmSync(directory, { recursive: true }));

const KEY = '5a'.repeat(32);
const utf16 = (text: string) => Buffer.from(text, 'utf16le');

function read(...parts: readonly Buffer[]): string {
  writeFileSync(file, Buffer.concat(parts));
  return readTextFileSync(file);
}

test.each(ENCODINGS)('a file in %s has the same text, and takes more lines', async (_, save) => {
  for (const text of ['', 'a', '# Ålesund\n\n横浜 🚢\n', `${KEY}\n`]) {
    expect(read(save(text))).toBe(text);
    expect(await readTextFile(file)).toBe(text);
  }
  for (const end of ['', '\n']) {
    writeFileSync(file, save(`first${end}`));
    appendLineSync(file, KEY);
    expect(readTextFileSync(file)).toBe(`first\n${KEY}\n`);
  }
});

test.each(ENCODINGS)('two files in %s may be joined', (_, save) => {
  expect(read(save('a\n'), save('b\n'))).toBe('a\nb\n');
});

test.each(REFUSED_ENCODINGS)('a file in %s is refused with advice', (_, save) => {
  expect(() => read(save(`${KEY}\n`))).toThrow('save it as UTF-8');
});

test('bytes that are no text are marked', () => {
  expect(read(Buffer.from('aÅb', 'latin1'))).toBe(`a${UNDECODABLE}b`);
  expect(read(utf16('\ufeffa\ud83db'))).toBe(`a${UNDECODABLE}b`);
  expect(read(utf16('\ufeffab').subarray(0, 5))).toBe(`a${UNDECODABLE}`);
});

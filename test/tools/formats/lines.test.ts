import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { readLines } from '../../../src/tools/formats/index.ts';

async function linesIn(text: string, encoding: BufferEncoding): Promise<string[]> {
  const chunks = Array.from(Buffer.from(text, encoding), (byte) => Uint8Array.of(byte));
  const lines = [];
  for await (const line of readLines(Readable.from(chunks), 'list')) lines.push(line);
  return lines;
}

test.each(['utf8', 'utf16le'] as const)(
  'lines in %s may follow a byte order mark',
  async (encoding) => {
    expect(await linesIn('\ufeffa\u2028b\ncafé', encoding)).toEqual(['a\u2028b', 'café']);
  },
);

test('invalid bytes are refused with their line', async () => {
  await expect(linesIn('first line\ncafés', 'latin1')).rejects.toThrow(
    'list, line 2: this is not UTF-8',
  );
});

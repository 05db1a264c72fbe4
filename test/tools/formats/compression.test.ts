import { pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { constants, createZstdCompress, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import {
  type Compression,
  decompress,
  FormatError,
  gzip,
} from '../../../src/tools/formats/index.ts';
import { chunked } from './samples.ts';

const TEXT = Array.from(
  { length: 6_000 },
  (_, i) => `{"id":"item ${i % 50}","text":"the same words again"}\n`,
).join('');
/** What the program zstd makes of TEXT at level 19, in three blocks, and of "tail" from a pipe. */
const ZSTD = Buffer.from(
  'KLUv/aTgSAQArAQAskYUFpBNBwPsSsBI1Hh3x9OTJmUiXV6fgxLZbDabzWaz2SwWi4iIiPj////btm3bh1EQQ+INVOcwS1mNEuiRypoVlS3tkGsTaxec0IY15pBLmKMCM6ghwL7/b5AzSlcDEbxC8P8Kwfj9O9n2J6mYOkU1sU6svW///////7Nn7L7+rbv6U/fpL92jP3SptFUF5jgCqApUAAAAAQD9/+P/uQYCPQAAAAEA3cgOgHa3DVE=',
  'base64',
);
const ZSTD_TAIL = Buffer.from('KLUv/QRYKQAAdGFpbApp3/pm', 'base64');
const SKIPPABLE = Buffer.from('5e2a4d1802000000abcd', 'hex');

async function textOf(bytes: Buffer, kind: Compression | 'detect' = 'detect', size?: number) {
  return (await buffer(decompress(chunked(bytes, size), kind))).toString();
}

test.each([7, 65_536])('all frames and members are read, in chunks of %i bytes', async (size) => {
  const zstd = Buffer.concat([SKIPPABLE, ZSTD, SKIPPABLE, ZSTD_TAIL]);
  expect(await textOf(zstd, 'detect', size)).toBe(`${TEXT}tail\n`);
  const members = Buffer.concat([await buffer(gzip(chunked(TEXT))), gzipSync('tail')]);
  expect(await textOf(members, 'detect', size)).toBe(`${TEXT}tail`);
});

test.each([
  ['zstd', ZSTD],
  ['gzip', gzipSync(TEXT.slice(0, 900))],
] as const)(
  '[M1] %s that is cut or has a flipped bit never gives other data',
  async (kind, whole) => {
    const original = await textOf(whole);
    for (let at = 0; at < whole.length; at += 9) {
      await expect(textOf(whole.subarray(0, at), kind)).rejects.toBeInstanceOf(FormatError);
      const flipped = Buffer.from(whole).fill(whole.readUInt8(at) ^ 16, at, at + 1);
      const result = await textOf(flipped, kind).catch((error: unknown) => error);
      expect(result === original || result instanceof FormatError, `byte ${at}`).toBe(true);
    }
    const begun = Buffer.concat([whole, whole.subarray(0, 2)]);
    await expect(textOf(begun)).rejects.toBeInstanceOf(FormatError);
    const hidden = Buffer.concat([whole, Buffer.alloc(8), whole]);
    await expect(textOf(hidden)).rejects.toBeInstanceOf(FormatError);
  },
);

test('[M1] other data after gzip costs only the last few kilobytes of the text', async () => {
  const text = Array.from({ length: 30_000 }, (_, i) => `${Math.imul(i, 0x9e3779b1)}\n`).join('');
  const file = Buffer.concat([gzipSync(text), Buffer.from('junk')]);
  let given = 0;
  const drain = async () => {
    for await (const chunk of decompress(chunked(file, 65_536), 'gzip')) given += chunk.length;
  };
  await expect(drain()).rejects.toThrow('it is damaged');
  expect(text.length - given).toBeLessThan(32_768);
});

test('[M1] a bomb is refused after a small part of it', async () => {
  const frame = (window: string, block: string) =>
    Buffer.from(`28b52ffd00${window}${block.repeat(100_000)}`, 'hex');
  let given = 0;
  const drain = async (bytes: Buffer) => {
    for await (const chunk of decompress(chunked(bytes), 'detect')) given += chunk.length;
  };
  await expect(drain(frame('38', '02001020'))).rejects.toThrow('more than 500 times its size');
  expect(given).toBeLessThan(40e6);
  await expect(drain(frame('78', '000000'))).rejects.toThrow('unexpected end of file');
  await expect(drain(frame('a0', '000000'))).rejects.toThrow('window of zstd is above 128 MiB');
  const member = gzipSync(Buffer.alloc(4e6));
  await expect(drain(Buffer.concat(Array(500).fill(member)))).rejects.toThrow(
    'more than 500 times',
  );
});

test('zstd with the window of the highest level is read', async () => {
  const params = { [constants.ZSTD_c_windowLog]: 27 };
  const file = await buffer(pipeline(chunked(TEXT), createZstdCompress({ params }), () => {}));
  // The exponent of the window's descriptor (RFC 8878, section 3.1.1.1.2).
  expect(10 + (file.readUInt8(5) >> 3)).toBe(27);
  expect(await textOf(file)).toBe(TEXT);
});

test('an error of the source passes unchanged', async () => {
  const failure = new Error('the store is away');
  for (const whole of [ZSTD, gzipSync(TEXT)]) {
    const source = async function* () {
      yield whole.subarray(0, 50);
      throw failure;
    };
    await expect(buffer(decompress(source(), 'detect'))).rejects.toBe(failure);
  }
});

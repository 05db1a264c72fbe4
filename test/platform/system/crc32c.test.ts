import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { crc32c, useNativeCrc32c } from '../../../src/base/bytes/index.ts';
import { nativeChecksums } from '../../../src/platform/system/runtime.ts';

test('native code gives the same checksums, for any part of any view and any seed', async () => {
  const native = nativeChecksums()?.crc32c;
  expect(native).toBeTypeOf('function');
  onTestFinished(() => useNativeCrc32c(undefined));
  const long = fc.uint8Array({ minLength: 700, maxLength: 5_000, size: 'max' });
  const seed = fc.integer({ min: -(2 ** 31), max: 2 ** 32 - 1 });
  await fc.assert(
    fc.property(
      long,
      fc.nat(9),
      fc.nat(9),
      fc.nat(9),
      seed,
      (all, offset, start, rest, previous) => {
        const bytes = all.subarray(offset);
        const [portable, fast] = [undefined, native].map((crc) => {
          useNativeCrc32c(crc);
          return crc32c(bytes, previous, start, bytes.length - rest);
        });
        expect(fast).toBe(portable);
      },
    ),
    { numRuns: 200 },
  );
});

import { constants, tmpdir } from 'node:os';
import { describe, expect, test } from 'vitest';
import { isFull } from '../../../src/platform/lmdb/free-space.ts';
import { isDamageCode } from '../../../src/platform/lmdb/lmdb-error.ts';

describe('errors of LMDB', () => {
  test.each([
    ['a page that is not there', -30797, true],
    ['a page of another kind', -30796, true],
    ['a failed environment', -30795, false],
    ['no place for a reader', -30790, false],
    ['no memory', 12, false],
    ['an error of the device', 5, false],
    ['an error that is not LMDB’s', undefined, false],
  ])('[F4] [F6] %s', (_, code, isDamage) => {
    expect(isDamageCode(code)).toBe(isDamage);
  });
});

describe('a commit that the disk refused', () => {
  const { EDQUOT, EIO, ENOSPC } = constants.errno;

  test.each([
    ['without room on the disk', ENOSPC, true],
    ['with a quota that is used up', EDQUOT, true],
    ['with a file that may not grow', -30792, true],
    ['with an error of the device, where there is room', EIO, false],
    ['with any other error', constants.errno.EBADF, false],
  ])('[F7] [L4] %s', async (_, code, full) => {
    expect(await isFull(code, tmpdir())).toBe(full);
  });
});

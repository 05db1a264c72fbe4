import { expect, test } from 'vitest';
import { WriteBuffers } from '../../../src/platform/lmdb/packed-writes.ts';

test('[E1] a buffer that comes back twice is refused, since two commits would share it', async () => {
  const buffers = new WriteBuffers();
  const { buffer } = await buffers.take(1);
  buffers.give(buffer);
  expect(() => buffers.give(buffer)).toThrow('a buffer comes back, and all 1 are free');
});

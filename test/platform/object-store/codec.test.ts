import { randomBytes } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { NODE_CODEC } from '../../../src/platform/object-store/index.ts';

it('each piece is a whole member of gzip, which later pieces leave as it is', async () => {
  const pieces = [100, 0, 1_200_000, 1, 400_000, 300_000].map((length) => randomBytes(length));
  const members = await Promise.all(pieces.map((piece) => NODE_CODEC.compress(piece)));
  expect(members.map((member, i) => pieces[i]?.equals(gunzipSync(member)))).not.toContain(false);
  expect(gunzipSync(Buffer.concat(members)).equals(Buffer.concat(pieces))).toBe(true);
});

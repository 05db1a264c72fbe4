import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes/index.ts';
import { openLmdb } from '../../../src/platform/lmdb/index.ts';
import { ReplicaStates, snapshotBytes } from '../../../src/storage/engine/index.ts';
import { Prng } from '../../support/prng.ts';
import { readSnapshot, snapshotOf } from '../../support/snapshots.ts';

const KEYS = 20_000;
const MIB = 1024 * 1024;
/** A hundred keys share a digest. */
const keyOf = (i: number) => utf8(`k${String(i).padStart(7, '0')}`);

test('[E3] the file does not grow by the flushes during a snapshot, which has none of their changes', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-lmdb-'));
  const engine = await openLmdb(directory);
  onTestFinished(async () => {
    await engine.close();
    await rm(directory, { recursive: true });
  });
  const states = new ReplicaStates(engine);
  const [sent, other] = [await states.open(1), await states.open(2)];
  const random = new Prng(1);
  const flushBoth = async (numbers: readonly number[]) => {
    for (const state of [sent, other]) {
      const writes = numbers.map((i) => ({ key: keyOf(i), value: random.bytes(500) }));
      state.apply(state.appliedIndex + 1, 1, writes);
      await state.flush();
    }
  };
  const fileBytes = async () => (await stat(join(directory, 'data.mdb'))).size;
  await flushBoth(Array.from({ length: KEYS }, (_, i) => i));
  const expected = await readSnapshot(snapshotOf(sent));
  const before = await fileBytes();

  const view = sent.view();
  const parts: Uint8Array[] = [];
  // These flushes replace more than 40 MiB of pages.
  for (const bytes of snapshotBytes(view)) {
    if (parts.push(bytes.slice()) % 8 === 0)
      await flushBoth(Array.from({ length: 50 }, () => random.below(KEYS)));
  }
  view.close();

  const { pairs } = await readSnapshot(Buffer.concat(parts));
  const bytesOf = (all: typeof pairs) =>
    Buffer.concat(all.flatMap(({ key, value }) => [key, value]));
  expect(bytesOf(pairs).equals(bytesOf(expected.pairs))).toBe(true);
  expect((await fileBytes()) - before).toBeLessThan(8 * MIB);
});

import { describe, expect, it } from 'vitest';
import { toHex, utf8 } from '../../../src/base/bytes/index.ts';
import {
  MemoryEngine,
  type Pair,
  ReplicaStates,
  SnapshotDamagedError,
} from '../../../src/storage/engine/index.ts';
import { Prng } from '../../support/prng.ts';
import { readSnapshot, snapshotOf } from '../../support/snapshots.ts';

async function stateWith(count: number, valueBytes: number) {
  const state = await new ReplicaStates(new MemoryEngine()).open(1);
  const random = new Prng(count);
  const pairs = Array.from({ length: count }, (_, i) => ({
    key: utf8(`key ${String(i).padStart(6, '0')}`),
    value: random.bytes(valueBytes),
  }));
  state.apply(1, 1, pairs.slice(0, count / 2));
  await state.flush();
  state.apply(2, 9, pairs.slice(count / 2));
  return { state, pairs };
}

/** Returns all pairs as one text, since `expect` is slow for many arrays. */
function hexOf(pairs: readonly Pair[]): string {
  return pairs.map(({ key, value }) => `${toHex(key)}=${toHex(value)}`).join();
}

describe('a snapshot', () => {
  it.each([7, 50_000, 1_000_000])(
    '[E3] holds the whole view and says of which entry it is (pieces of %i)',
    async (pieceBytes) => {
      const { state, pairs } = await stateWith(2000, 200);
      // The state changes meanwhile.
      const change = () =>
        state.apply(state.appliedIndex + 1, 9, [{ key: utf8('key 001999'), value: undefined }]);
      const read = await readSnapshot(snapshotOf(state, change), pieceBytes);
      expect(read).toMatchObject({ index: 2, term: 9 });
      expect(hexOf(read.pairs)).toBe(hexOf(pairs));
    },
  );

  it('[E3] may hold nothing, and pairs longer than a chunk', async () => {
    const state = await new ReplicaStates(new MemoryEngine()).open(1);
    expect((await readSnapshot(snapshotOf(state))).pairs).toEqual([]);
    state.apply(1, 1, [{ key: utf8('long'), value: new Uint8Array(400_000).fill(3) }]);
    const { pairs } = await readSnapshot(snapshotOf(state));
    expect(pairs[0]?.value.length).toBe(400_000);
  });

  it('[F4] is refused when any byte is flipped, when it is cut anywhere, or when it goes on', async () => {
    const snapshot = snapshotOf((await stateWith(4, 20)).state);
    for (let at = 0; at < snapshot.length; at++) {
      const flipped = snapshot.map((byte, i) => (i === at ? byte ^ 0x10 : byte));
      for (const wrong of [flipped, snapshot.subarray(0, at)]) {
        await expect(readSnapshot(wrong), `byte ${at}`).rejects.toBeInstanceOf(
          SnapshotDamagedError,
        );
      }
    }
    await expect(readSnapshot(Uint8Array.of(...snapshot, 0))).rejects.toThrow('after its end');
  });

  it('[F5] a chunk of another place of the same snapshot is refused', async () => {
    const content = snapshotOf((await stateWith(2000, 300)).state);
    // All pairs have the same length, and so have the full chunks. The first one is included twice.
    const first = 36;
    const length = 16 + new DataView(content.buffer).getUint32(first);
    content.copyWithin(first + length, first, first + length);
    await expect(readSnapshot(content)).rejects.toMatchObject({
      name: 'SnapshotDamagedError',
      offset: first + length,
    });
  });
});

import { expect, test } from 'vitest';
import { NEVER } from '../../../src/base/ports/index.ts';
import {
  type PieceReply,
  type ReplicaHost,
  SnapshotWork,
} from '../../../src/cluster/group/index.ts';
import { PIECE_BYTES, PIECES_IN_FLIGHT } from '../../../src/cluster/group/snapshot-pieces.ts';
import { NEED } from '../../../src/cluster/group/snapshot-work.ts';
import { Snapshots } from '../../../src/cluster/group/snapshots.ts';
import {
  MemoryEngine,
  type ReplicaState,
  ReplicaStates,
} from '../../../src/storage/engine/index.ts';
import { Prng } from '../../support/prng.ts';
import { snapshotOf } from '../../support/snapshots.ts';
import { waitingClock } from '../../support/waiting-clock.ts';
import { drain } from '../../support/world.ts';

const FOLLOWER = 2;
const WANTED = { term: 1, storedIndex: 0, isWanted: () => true, need: () => NEED.move };

const emptyState = () => new ReplicaStates(new MemoryEngine()).open(1);
const isSame = (a: ReplicaState, b: ReplicaState) =>
  Buffer.from(snapshotOf(a)).equals(snapshotOf(b));

/** A leader with a snapshot of about so many bytes on offer. */
async function offering(bytes: number) {
  const { clock, pass } = waitingClock(0);
  const snapshotWork = new SnapshotWork(clock);
  const state = await emptyState();
  const random = new Prng(bytes);
  const writes = [];
  for (let left = bytes; left > 0; left -= 10_000) {
    const key = Uint8Array.of(writes.length >> 8, writes.length);
    writes.push({ key, value: random.bytes(Math.min(left, 10_000)) });
  }
  state.apply(1, 1, writes);
  const paced: number[] = [];
  const urged: string[] = [];
  const host = {
    clock,
    snapshotWork,
    buggify: NEVER,
    paceSnapshot: (size: number) => {
      paced.push(size);
      return drain();
    },
    urgeSnapshot: (node: string) => urged.push(node),
    nodeOf: (_: number, id: number) => `n${id}`,
  };
  const leader = new Snapshots(host as never as ReplicaHost, 1, state);
  expect(await leader.offer(FOLLOWER, () => [], WANTED)).toEqual({ index: 1, term: 1 });
  const read = (offset: number, node = 'n2') =>
    new Promise<PieceReply>((resolve, reject) => {
      leader.read(node, 1, offset, (piece) => resolve(piece?.slice() ?? 'gone')).catch(reject);
    });
  const install = async (ask = (offset: number) => read(offset)) => {
    const copy = await emptyState();
    const askForPiece: ReplicaHost['askForPiece'] = (_, { offset }) => ask(offset);
    const follower = new Snapshots({ ...host, askForPiece } as never as ReplicaHost, 1, copy);
    return (await follower.install(1, 1)) ? copy : undefined;
  };
  return { leader, state, snapshotWork, read, install, pass, paced, urged };
}

test('[E3] a snapshot arrives whole at every length around the end of a piece', async () => {
  const overhead = snapshotOf((await offering(65_000)).state).length - 65_000;
  for (const more of [-17, -1, 0, 1, 17]) {
    const { state, install } = await offering(PIECE_BYTES - overhead + more);
    expect(snapshotOf(state).length).toBe(PIECE_BYTES + more);
    const copy = await install();
    expect(copy && isSame(copy, state)).toBe(true);
  }
});

test('[E3] several pieces are in flight, and those that are lost are asked for again', async () => {
  const { state, read, install } = await offering(3_000_000);
  const random = new Prng(1);
  let inFlight = 0;
  let most = 0;
  const copy = await install(async (offset) => {
    most = Math.max(most, ++inFlight);
    const piece = await read(offset);
    inFlight--;
    return (random.bytes(1)[0] as number) < 40 ? 'unanswered' : piece;
  });
  expect(copy && isSame(copy, state)).toBe(true);
  expect(most).toBeGreaterThanOrEqual(PIECES_IN_FLIGHT / 2);
});

test('[E3] [Q2] sender and receiver pause once in four pieces', async () => {
  const { install, paced } = await offering(16.5 * PIECE_BYTES);
  expect(await install()).toBeDefined();
  expect(paced.slice(0, -1)).toEqual(Array(2 * 4).fill(4 * PIECE_BYTES));
});

test('[E3] [V2] a follower of an older build gets the bytes of a file, one piece at a time', async () => {
  const { state, read } = await offering(2_000_000);
  const whole = snapshotOf(state);
  state.apply(2, 1, [{ key: Uint8Array.of(0, 150), value: undefined }]);
  for (let offset = 0; offset < whole.length; offset += PIECE_BYTES) {
    const piece = (await read(offset)) as Uint8Array;
    expect(Buffer.from(piece).equals(whole.subarray(offset, offset + PIECE_BYTES))).toBe(true);
  }
  expect(await read(0)).toBe('gone');
  expect(await read(30 * PIECE_BYTES, 'n3')).toBe('gone');
});

test('[E3] [L3] [R8] a replica that is closed offers nothing any more, and lets the next group have its turn', async () => {
  const { leader, snapshotWork, read } = await offering(1_000_000);
  await read(0);
  expect(snapshotWork.offeredBytes).toBe(PIECE_BYTES);
  const inFlight = read(PIECE_BYTES);
  const next = snapshotWork.turnToSend(2, 'n2', () => NEED.move);
  leader.close();
  expect([await inFlight, await read(0)]).toEqual(['gone', 'gone']);
  expect(snapshotWork.offeredBytes).toBe(0);
  (await next)();
  expect(await leader.offer(FOLLOWER, () => [], WANTED)).toBeUndefined();
});

test('[E3] a snapshot stays on offer as long as its follower waits for it, and 10 s longer', async () => {
  const { leader, pass } = await offering(1_000_000);
  pass(600_000);
  leader.tick(() => true);
  pass(9_000);
  leader.tick(() => false);
  expect(leader.isOffered).toBe(true);
  pass(1_000);
  leader.tick(() => false);
  expect(leader.isOffered).toBe(false);
});

test('[E3] a leader that is elected again keeps a snapshot that is being read', async () => {
  const { leader, state, read, install } = await offering(3_000_000);
  const whole = snapshotOf(state);
  state.apply(2, 3, []);
  const copy = await install(async (offset) => {
    if (offset === 20 * PIECE_BYTES) {
      const again = await leader.offer(FOLLOWER, () => [], { ...WANTED, term: 3 });
      expect(again).toEqual({ index: 1, term: 1 });
    }
    return read(offset);
  });
  expect(copy && Buffer.from(snapshotOf(copy)).equals(whole)).toBe(true);
});

test.each([
  ['the follower has refused it', { term: 1 }],
  ['the log does not continue it', { term: 3, storedIndex: 2 }],
])('[E3] a snapshot that is being read is replaced if %s', async (_, now) => {
  const { leader, state, read } = await offering(1_000_000);
  await read(0);
  state.apply(2, 1, []);
  expect(await leader.offer(FOLLOWER, () => [], { ...WANTED, ...now })).toMatchObject({ index: 2 });
});

test('[Q2] a snapshot is urgent while one that a majority depends on waits for its turn', async () => {
  const { leader, snapshotWork, urged } = await offering(1_000_000);
  void snapshotWork.turnToSend(2, 'n2', () => NEED.redundancy);
  leader.tick(() => true);
  expect(urged).toEqual([]);
  void snapshotWork.turnToSend(3, 'n2', () => NEED.majority);
  leader.tick(() => true);
  expect(urged).toEqual(['n2']);
});

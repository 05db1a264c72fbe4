import { expect, test } from 'vitest';
import { LogTrimming, type LogTrimmingOptions } from '../../../src/cluster/group/log-trimming.ts';
import { waitingClock } from '../../support/waiting-clock.ts';
import { drain } from '../../support/world.ts';

/** A replica that has applied 9 entries. Its flush ends when `end` is called. */
function closing() {
  const asked: string[] = [];
  let isClosed = false;
  let end = () => {};
  const state = {
    appliedIndex: 9,
    durableIndex: 0,
    needsFlush: true,
    pressure: 0,
    isDiskFull: false,
    flush: () =>
      new Promise<void>((resolve) => {
        end = () => {
          state.durableIndex = 9;
          resolve();
        };
      }),
  };
  const log = {
    pinnedThrough: () => 9,
    liveBytes: () => 0,
    trim: (_: number, index: number) => asked.push(`trim ${index}`),
  };
  const raft = {
    storedIndex: 0,
    logBytes: 0,
    termAt: () => 1,
    compact: () => {},
    pack: () => {},
    status: () => ({ followers: [] }),
  };
  const priorities = { isBusy: false, hasReplayingLeader: false };
  const trimming = new LogTrimming({
    id: 1,
    group: 1,
    state,
    raft,
    host: {
      log,
      clock: waitingClock(0).clock,
      buggify: () => false,
      priorities,
      notice: () => {},
      snapshotWork: { offeredBytes: 0 },
    },
    limits: { logBytesKept: 1_000, storedLogBytesMax: Number.POSITIVE_INFINITY },
    snapshots: { makingIndex: undefined },
    silentTicksMax: 1,
    isStateBusy: () => isClosed,
    isClosed: () => isClosed,
    onFlushed: () => asked.push('flushed'),
  } as never as LogTrimmingOptions);
  return {
    trimming,
    priorities,
    log,
    state,
    asked,
    close: () => {
      isClosed = true;
    },
    end: async () => {
      end();
      await drain();
    },
  };
}

test('[L3] after a flush the log lets go of what the engine has', async () => {
  const { trimming, asked, end } = closing();
  trimming.afterApply(0);
  await end();
  expect(asked).toEqual(['trim 9', 'flushed']);
});

test.each([
  { hasReplayingLeader: true, pressure: 0.9, begins: false },
  { hasReplayingLeader: true, pressure: 1, begins: true },
  { hasReplayingLeader: false, pressure: 0, begins: true },
])('[E10] only an urgent flush begins while a leader replays: %o', (given) => {
  const { trimming, priorities, state } = closing();
  priorities.hasReplayingLeader = given.hasReplayingLeader;
  state.pressure = given.pressure;
  trimming.afterApply(0);
  expect(trimming.flushing !== undefined).toBe(given.begins);
});

test.each([
  { size: 12, tookMs: 50, begins: false },
  { size: 12, tookMs: 200, begins: true },
  { size: 20_000, tookMs: 200, begins: false },
])(
  '[L3] a flush begins early if it costs far less than a replay would: %o',
  ({ size, tookMs, begins }) => {
    const { trimming, state, log } = closing();
    Object.assign(state, {
      needsFlush: false,
      unflushed: { size, liveBytes: 500 * size },
      tick() {},
    });
    log.pinnedThrough = () => 0;
    trimming.afterApply(tookMs);
    trimming.tick();
    expect(trimming.flushing !== undefined).toBe(begins);
  },
);

// World 4 of three nodes: the log was closing and accepted no more records.
test('[R8] a flush that ends after its replica was closed asks nothing of the log', async () => {
  const { trimming, asked, close, end } = closing();
  trimming.afterApply(0);
  close();
  await end();
  expect(asked).toEqual([]);
});

import { expect, test } from 'vitest';
import type { ApplySlice, Replica } from '../../../src/cluster/group/index.ts';
import { Turn, type TurnOptions } from '../../../src/cluster/node/hosting/turn.ts';
import { WorkCounter } from '../../../src/storage/engine/index.ts';

const ENTRY_MS = 2;

/** A node with one replica on a slow processor. */
function slowNode() {
  let [now, backlog, endTurn] = [0, 0, () => {}];
  const clock = {
    monotonic: () => now,
    endOfTurn(callback: () => void) {
      endTurn = callback;
    },
  };
  const others = { log: { flush() {} }, priorities: { countTurn() {} }, afterApply() {} };
  const turn = new Turn({ clock, ...others, flushPeers() {} } as unknown as TurnOptions);
  const replica = {
    state: { work: new WorkCounter() },
    collect() {},
    applyCommitted(slice: ApplySlice) {
      for (; backlog > 0 && !slice.isOver; backlog--) {
        now += ENTRY_MS;
        slice.count();
      }
      if (backlog > 0) turn.schedule(replica);
    },
  } as unknown as Replica;
  /** Runs a turn in which other work takes this time, and commits so many entries. */
  return (otherMs: number, entries: number) => {
    now += otherMs;
    backlog += entries;
    const began = now;
    turn.schedule(replica);
    endTurn();
    return { backlog, applyingMs: now - began };
  };
}

test('[E9] applying keeps up with the entries that long turns accept', () => {
  const run = slowNode();
  const backlogs = Array.from({ length: 100 }, () => run(50, 10).backlog);
  expect(Math.max(...backlogs)).toBeLessThan(10);
});

test('[E9] a slice is short after an idle time and beside little other work, and bounded after a stall', () => {
  const run = slowNode();
  expect(run(1, 3)).toEqual({ backlog: 0, applyingMs: 6 });
  expect(run(60_000, 1_000).applyingMs).toBe(6);
  expect(run(1, 0).applyingMs).toBe(6);
  expect(run(60_000, 0).applyingMs).toBe(102);
});

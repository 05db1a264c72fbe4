import { expect, test } from 'vitest';
import { FollowerFlowControl } from '../../../src/cluster/group/follower-flow-control.ts';
import type { RaftStatus } from '../../../src/raft/index.ts';

/** Ten proposals come in each tick, for two minutes. The follower applies `speed` entries a tick, if they are `lateTicks` old. */
function play(speed: number, lag: number, lateTicks = 0, isSick = false) {
  let now = 0;
  const flowControl = new FollowerFlowControl({ monotonic: () => now }, 10, () => isSick);
  const follower = { id: 2, state: 'replicate', match: 0, silentTicks: 0 };
  const status = { commit: lag, followers: [follower] };
  const commits: number[] = [];
  let refused = 0;
  let leastLag = lag;
  for (; now < 120_000; now += 100) {
    for (let i = 0; i < 10; i++) {
      if (flowControl.admits()) status.commit++;
      else refused++;
    }
    commits.push(status.commit);
    follower.match = Math.min(follower.match + speed, commits.at(-1 - lateTicks) ?? 0);
    leastLag = Math.min(leastLag, status.commit - follower.match);
    flowControl.tick({ status: () => status as never as RaftStatus });
  }
  return { refused, leastLag, behind: flowControl.behind };
}

test('[S4] the load is slowed until a follower that does not gain has caught up, and no longer', () => {
  const { refused, behind } = play(10, 2_000);
  expect(behind).toEqual([]);
  expect(refused).toBeGreaterThan(1_800);
  expect(refused).toBeLessThan(2_100);
  expect(play(7, 2_000).leastLag).toBeLessThan(100);
});

test.each([
  ['gains by itself', 20, 2_000, 0],
  ['is out of order', 2, 2_000, 0],
  ['stands still', 0, 2_000, 0],
  ['is always late by the same time', 20, 0, 30],
])('[F45] the load is not slowed for a follower that %s', (_, speed, lag, lateTicks) => {
  expect(play(speed, lag, lateTicks).refused).toBe(0);
});

test('[F45] [S4] the load is slowed for a sick follower only when it is a minute behind', () => {
  expect(play(10, 2_000, 0, true).refused).toBe(0);
  expect(play(9, 7_000, 0, true).refused).toBeGreaterThan(1_000);
});

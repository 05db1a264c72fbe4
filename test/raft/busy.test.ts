import { expect, test } from 'vitest';
import { Cluster } from './cluster.ts';
import { configOf } from './harness.ts';

function busyCluster(voters = [1, 2, 3]) {
  const cluster = new Cluster({ config: configOf(voters), isBusy: () => true });
  const leader = cluster.lead(1);
  cluster.pass(2);
  return { cluster, leader: leader.raft, follower: cluster.replica(3).raft };
}

test('[R4] the followers of a busy leader learn the commit index from the next append or heartbeat', () => {
  const { cluster, leader, follower } = busyCluster();
  for (const command of ['a', 'b']) {
    cluster.propose(1, command);
    cluster.settle();
    expect([leader.commit, follower.commit]).toEqual([leader.lastIndex, leader.lastIndex - 1]);
  }
  cluster.pass(2);
  expect(follower.commit).toBe(leader.commit);
  expect(cluster.delivered.map(({ type }) => type)).not.toContain('commit-notice');
});

test.each([[[1, 2, 3]], [[1, 2, 3, 4, 5]]])(
  '[R6] a read on a follower of %j waits for no heartbeat, even if its acknowledgement is late',
  (voters) => {
    const { cluster, leader, follower } = busyCluster(voters);
    cluster.propose(1, 'a');
    cluster.replica(1).settle((id) => cluster.replica(id));
    const late = cluster.network.filter(({ to }) => to === 3);
    cluster.network = cluster.network.filter(({ to }) => to !== 3);
    cluster.settle();
    expect([leader.commit, follower.commit]).toEqual([leader.lastIndex, leader.lastIndex - 1]);
    follower.readIndex(1);
    cluster.settle();
    cluster.network.push(...late);
    cluster.settle();
    expect(follower.commit).toBe(leader.commit);
  },
);

test('[R1] a busy replica writes its commit index once a tick, and its vote always', () => {
  const { cluster, leader } = busyCluster();
  const written = new Set<number>();
  for (let i = 0; i < 100; i++) {
    cluster.propose(1, `${i}`);
    cluster.settle();
    if (i % 25 === 23) cluster.pass(1);
    if (i >= 24) written.add(cluster.replica(1).disk.hardState.commit);
  }
  expect(written.size).toBe(4);
  expect(Math.max(...written)).toBe(leader.commit - 1);
  leader.transferLeader(2);
  cluster.settle();
  expect(cluster.replica(3).disk.hardState).toMatchObject({ term: 2, vote: 2 });
});

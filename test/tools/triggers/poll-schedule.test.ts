import { expect, test } from 'vitest';
import { PollSchedule } from '../../../src/tools/triggers/poll-schedule.ts';

const READ_MS = 2;
const pageOf = (length: number, SizeBytes = 100) =>
  Array.from({ length }, () => ({ dynamodb: { SizeBytes } }));

/** Reads a shard that gets a record at each interval. Returns the number of reads and the longest pause. */
function follow(schedule: PollSchedule, from: number, to: number, intervalMs: number) {
  const pauses: number[] = [];
  for (let now = from, read = 0; now < to; now += READ_MS + (pauses.at(-1) as number)) {
    const written = Math.floor((now - from) / intervalMs);
    pauses.push(schedule.pauseAfter(pageOf(written - read), now));
    read = written;
  }
  return { reads: pauses.length, longestMs: Math.max(...pauses) };
}

test('a steady trickle of records is read four times a second', () => {
  const { reads, longestMs } = follow(new PollSchedule(true), 0, 100_000, 50);
  expect(reads).toBeLessThan(450);
  expect(longestMs).toBeLessThanOrEqual(250);
  expect(follow(new PollSchedule(false), 0, 100_000, 50).reads).toBeGreaterThan(4_000);
});

test('a backlog is read without pauses, whether its records are many or large', () => {
  const schedule = new PollSchedule(true);
  follow(schedule, 0, 100_000, 50);
  for (const page of [pageOf(1_000), pageOf(2, 400_000)])
    expect(schedule.pauseAfter(page, 100_000)).toBe(0);
});

test('after an idle time, records are read at once again', () => {
  const schedule = new PollSchedule(true);
  follow(schedule, 0, 100_000, 50);
  follow(schedule, 100_000, 120_000, Number.POSITIVE_INFINITY);
  const pauses = [1, 0, 0, 1].map((length) => schedule.pauseAfter(pageOf(length), 120_000));
  expect(pauses).toEqual([0, 15, 30, 0]);
});

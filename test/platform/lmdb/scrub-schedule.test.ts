import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readScrubRecord } from '../../../src/platform/lmdb/scrub-record.ts';
import { ScrubSchedule } from '../../../src/platform/lmdb/scrub-schedule.ts';
import { drain } from '../../support/world.ts';

test.each([
  { isCold: false, steps: 1 },
  { isCold: true, steps: 0 },
])('the scrub leaves a cold start the disk, and a stop keeps its position: %o', async (given) => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-scrub-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const record = { ...readScrubRecord(directory, 1), uncleanExits: 2, position: Uint8Array.of(7) };
  let steps = 0;
  const schedule = new ScrubSchedule(directory, record, {
    step: () => new Promise(() => steps++),
    pace: async () => {},
    isDamaged: () => false,
    isCold: () => given.isCold,
    onPass: () => {},
  });
  schedule.start();
  await drain();
  await schedule.stop();
  expect(steps).toBe(given.steps);
  expect(readScrubRecord(directory, 2)).toEqual(record);
});

import { expect, test } from 'vitest';
import {
  EVENTS_KEPT,
  EventLog,
  type NodeEvent,
  SUBJECT_BURST,
  SUBJECT_INTERVAL_MS,
} from '../../../src/base/monitor/index.ts';

function setUp() {
  let now = 0;
  const lines: NodeEvent[] = [];
  const events = new EventLog({ monotonic: () => now, wall: () => now }, (event) =>
    lines.push(event),
  );
  const pass = (ms: number) => {
    for (const until = now + ms; now < until; events.tick()) now += 100;
  };
  const flap = (count: number, pauseMs: number) => {
    for (let i = 1; i <= count; i++) {
      events.record(i % 2 ? 'disk-full' : 'disk-freed', `change ${i}`, { subject: 'disk' });
      pass(pauseMs);
    }
  };
  return { events, lines, pass, flap };
}

test('[O4] a subject that flaps has a bounded rate, counts what is left out, and ends with its last state', () => {
  const { lines, pass, flap } = setUp();
  flap(6_000, 100);
  pass(SUBJECT_INTERVAL_MS);
  expect(lines.length).toBeLessThanOrEqual(SUBJECT_BURST + 600_000 / SUBJECT_INTERVAL_MS + 1);
  const omitted = lines.reduce((sum, { fields }) => sum + Number(fields['omitted'] ?? 0), 0);
  expect(lines.length + omitted).toBe(6_000);
  expect(lines.at(-1)).toMatchObject({
    event: 'disk-freed',
    message: expect.stringMatching(/^change 6000 \(.*lines left out before this one: \d+\)$/),
  });
});

test('[O4] a subject delays no other one, and has its whole burst again after a rest', () => {
  const { events, lines, pass, flap } = setUp();
  flap(100, 0);
  events.record('job-failed', 'another subject', { subject: 'job' });
  expect(lines.at(-1)?.message).toBe('another subject');
  pass((SUBJECT_BURST + 1) * SUBJECT_INTERVAL_MS);
  lines.length = 0;
  flap(100, 0);
  expect(lines).toHaveLength(SUBJECT_BURST);
});

test('[O4] a held line keeps its time, and is logged when the node stops', () => {
  const { events, pass, flap } = setUp();
  flap(SUBJECT_BURST + 2, 0);
  pass(2_000);
  events.flush();
  expect(events.kept.at(-1)).toMatchObject({
    message: `change ${SUBJECT_BURST + 2} (2.0 s ago; lines left out before this one: 1)`,
    at: 0,
    loggedAt: 2_000,
  });
});

test('[O4] memory has only the newest events, and only the beginning of a long text', () => {
  const { events, lines } = setUp();
  const detail = 'x'.repeat(10_000);
  for (let i = 0; i < 2 * EVENTS_KEPT; i++) events.record('job-failed', 'failed', { detail });
  expect(events.kept).toHaveLength(EVENTS_KEPT);
  expect(events.kept[0]?.sequence).toBe(EVENTS_KEPT + 1);
  expect(events.kept[0]?.detail?.length).toBeLessThan(1_000);
  expect(lines.at(-1)?.detail).toBe(detail);
});

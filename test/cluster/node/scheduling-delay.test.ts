import { expect, test } from 'vitest';
import { ByteReader, ByteWriter } from '../../../src/base/bytes/index.ts';
import { WriteTimes } from '../../../src/base/monitor/write-times.ts';
import { SchedulingDelay } from '../../../src/cluster/node/hosting/scheduling-delay.ts';
import { LinkProbe } from '../../../src/cluster/wire/link-probe.ts';

function node(links: readonly number[] = []) {
  const clock = { now: 0, monotonic: () => clock.now };
  const writes = new WriteTimes(clock);
  const delay = new SchedulingDelay(writes, { queueingMs: () => [...links] });
  const afterWrite = (ms: number) => {
    writes.begin();
    clock.now += ms;
    writes.end();
    return delay.sample(0);
  };
  return { clock, writes, delay, afterWrite };
}

test('[Q2] a late tick is a delay, and an early one is none', () => {
  const { delay } = node();
  expect([delay.sample(7), delay.sample(-1)]).toEqual([7, 0]);
});

test('[Q2] a slow disk is no delay, but a queue in front of it is, even before the write has ended', () => {
  const { clock, writes, delay, afterWrite } = node();
  expect([10, 18, 10].map(afterWrite)).toEqual([0, 0, 0]);
  expect(afterWrite(60)).toBeCloseTo(10, 1);
  writes.begin();
  clock.now += 100;
  expect(delay.sample(0)).toBeCloseTo(20, 1);
});

test('[Q2] a disk that has become slower for good is the usual one after some minutes', () => {
  const { afterWrite } = node();
  afterWrite(0);
  const delays = Array.from({ length: 3_000 }, () => afterWrite(20));
  expect(delays[100]).toBeGreaterThan(4);
  expect(delays.at(-1)).toBe(0);
});

test('[Q2] a queue on most links is a delay, and one slow peer is none', () => {
  expect(node([40, 0, 44]).delay.sample(0)).toBe(10);
  expect(node([400, 0]).delay.sample(0)).toBe(0);
});

test('[Q2] a route that has become longer for good is the usual one after some minutes', () => {
  const [here, there] = [new LinkProbe(0), new LinkProbe(0)];
  const send = (from: LinkProbe, to: LinkProbe, at: number, ms: number) => {
    const writer = new ByteWriter(32);
    from.write(writer, at);
    to.read(new ByteReader(writer.view()), at + ms);
  };
  const delays = Array.from({ length: 1_500 }, (_, tick) => {
    const [now, ms] = [100 * tick, tick === 0 ? 0 : 6];
    here.tick(now, 0);
    send(here, there, now, ms);
    send(there, here, now + ms, ms);
    return here.queueingMs;
  });
  expect(delays[1]).toBeCloseTo(12, 1);
  expect(delays.at(-1)).toBe(0);
});

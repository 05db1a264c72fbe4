import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import { FetchSlots } from '../../../src/platform/lmdb/fetch-slots.ts';
import { Prng } from '../../support/prng.ts';

const STALLS = 255;

/** Finishes each job with the first byte of its key. It expects to be back soon from those below 128, and never returns from 255. */
const THREAD = `import('${new URL('../../../dist/platform/lmdb/fetch-slots.js', import.meta.url)}').then(({ FetchSlots }) => {
  const { parentPort, workerData } = require('node:worker_threads');
  const slots = new FetchSlots(workerData.memory);
  for (;;) {
    for (let slot = slots.take(); slot !== undefined; slot = slots.take()) {
      const [readUs = 0] = slots.job(slot).wanted;
      slots.setPolling(workerData.thread, readUs < 128);
      slots.wake();
      if (readUs === 255) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      slots.finish(slot, { wasSlow: true, readUs, leavesRead: 0, leavesLeft: 0 });
      if (slots.signal()) parentPort.postMessage('done');
    }
    slots.sleep(workerData.thread);
  }
})`;

test('[E12] every job is done, and none waits behind a read that stalls while another thread is free', async () => {
  const slots = new FetchSlots();
  const results = new EventTarget();
  for (const thread of [0, 1, 2]) {
    const workerData = { memory: slots.memory, thread };
    const worker = new Worker(THREAD, { eval: true, workerData, execArgv: [] });
    worker.on('message', () => results.dispatchEvent(new Event('done')));
    onTestFinished(async () => void (await worker.terminate()));
  }
  const submit = (slot: number, byte: number) =>
    slots.submit(slot, { wanted: Uint8Array.of(byte), leaves: 1, first: 0, stride: 0 });
  const random = new Prng(1);
  for (let round = 0; round < 300; round++) {
    if (round === 100 || round === 200) submit(round, STALLS);
    const bytes = Array.from({ length: 1 + random.below(8) }, () => random.below(STALLS));
    for (const [slot, byte] of bytes.entries()) submit(slot, byte);
    slots.wake();
    for (slots.listen(); !bytes.every((_, slot) => slots.result(slot)); slots.listen()) {
      await once(results, 'done');
    }
    expect(bytes.map((_, slot) => slots.result(slot)?.readUs)).toEqual(bytes);
  }
});

test.each([5_000.5, 2 ** 31 - 3, 2 ** 32 - 3])(
  '[E12] a long read of one thread makes the disk slow for all, and only for a moment, at %d ms',
  (now) => {
    const one = new FetchSlots();
    const other = new FetchSlots(one.memory);
    const slowAfter = (...times: number[]) => times.map((ms) => other.isDiskSlow(now + ms));
    one.countLongRead(2, now);
    expect(slowAfter(0, 7, 12)).toEqual([true, true, false]);
    one.countLongRead(60_000, now);
    expect(slowAfter(-1, 999, 1_001, 2 ** 31 + 5_000)).toEqual([true, true, false, false]);
  },
);

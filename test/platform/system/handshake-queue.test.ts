import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HandshakeQueue } from '../../../src/platform/system/tls/handshake-queue.ts';
import { performance } from '../../../src/platform/timers/index.ts';

test('[H6] the newest connections come first, and the oldest has a place in each batch', async () => {
  const queue = new HandshakeQueue();
  const order: number[] = [];
  await new Promise<void>((resolve) => {
    for (let i = 0; i < 10; i++) {
      const socket = new PassThrough() as unknown as Socket;
      queue.add(socket, Buffer.of(i), () => {
        if (order.push(socket.read()[0]) === 8) resolve();
      });
      if (i === 0 || i === 8) socket.destroy();
    }
  });
  expect(order).toEqual([9, 7, 6, 1, 5, 4, 3, 2]);
});

test.each([
  [1, 4],
  [30, 1],
])('[H6] of handshakes that take %d ms, %d begin in one turn', async (costMs, count) => {
  let begun = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => begun * costMs);
  onTestFinished(() => clock.mockRestore());
  const queue = new HandshakeQueue();
  for (let i = 0; i < 8; i++)
    queue.add(new PassThrough() as unknown as Socket, Buffer.of(i), () =>
      process.nextTick(() => begun++),
    );
  while (begun === 0) await new Promise((resolve) => setImmediate(resolve));
  expect(begun).toBe(count);
});

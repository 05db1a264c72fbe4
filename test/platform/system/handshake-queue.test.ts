import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { HandshakeQueue } from '../../../src/platform/system/tls/handshake-queue.ts';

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

import { expect, test } from 'vitest';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { wait } from '../../src/base/ports/index.ts';
import { CLIENT_TIMEOUT_MS } from '../../src/base/timing/index.ts';
import { requestOf } from '../../src/sim/clients/requests.ts';
import { SdkClients } from '../../src/sim/clients/sdk-clients.ts';
import { Processors } from '../../src/sim/faults/processors.ts';
import { SimRandom } from '../../src/sim/index.ts';
import { sumOfTerms } from '../../src/sim/run/overload.ts';
import { createTable, formedWorld } from '../support/world.ts';

const itemOf = (key: string, bytes: number) => ({
  Item: { pk: { S: key }, v: { S: 'x'.repeat(bytes) } },
});
const put = (bytes: number) => (i: number) =>
  requestOf('PutItem', { TableName: 'burst', ...itemOf(`k${i % 50}`, bytes) });
const batch = (i: number) => {
  const puts = Array.from({ length: 25 }, (_, j) => ({ PutRequest: itemOf(`${i} ${j}`, 2_000) }));
  return requestOf('BatchWriteItem', { RequestItems: { burst: puts } });
};

/** The slowdown makes the bursts take ten to thirty seconds, as on real nodes with half of two slow cores. */
test.each([
  { name: '5000 small puts', calls: 5_000, sockets: 5_000, request: put(100), slowdown: 4 },
  { name: '300 puts of 300 KB', calls: 300, sockets: 50, request: put(300_000), slowdown: 4 },
  { name: '600 batches of 50 KB', calls: 600, sockets: 600, request: batch, slowdown: 4 },
  { name: '400 puts of 300 KB', calls: 400, sockets: 400, request: put(300_000), slowdown: 3 },
])(
  '[H6] [Q1] a burst of $name on $sockets sockets gets no refusal, and another table is served beside it',
  async ({ calls, sockets, request, slowdown }) => {
    const world = await formedWorld(1, {
      limits: { memtableBytes: 16 << 20, logSegmentBytes: 16 << 20 },
    });
    for (const table of ['burst', 'quiet']) await createTable(world, table);
    const terms = sumOfTerms(world);
    const processors = new Processors(world, slowdown);
    const clients = new SdkClients(
      world,
      world.machine('n1'),
      processors,
      new SimRandom(1, 'sdk'),
      slowdown,
    );
    const [call, quietCall] = [clients.create(), clients.create(CLIENT_TIMEOUT_MS)];
    let [begun, ended, unprocessed] = [0, 0, 0];
    const socket = async () => {
      for (; begun < calls; ended++) {
        const response = await call(request(begun++));
        if (response && utf8Text(response.body).includes('PutRequest')) unprocessed++;
      }
    };
    const quiet = async () => {
      for (; ended < calls; await wait(world.time, 200))
        await quietCall(requestOf('PutItem', { ...itemOf('k', 10), TableName: 'quiet' }));
    };
    await processors.during(() =>
      world.settle(Promise.all([...Array.from({ length: sockets }, socket), quiet()]), 120_000),
    );
    expect(clients.attempts).toEqual({ success: expect.any(Number) });
    expect(unprocessed).toBe(0);
    expect(sumOfTerms(world)).toBe(terms);
    expect(world.failures).toEqual([]);
  },
);

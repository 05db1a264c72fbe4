// Measures what HTTP itself costs a request: the processor time of a listener whose handler answers at once, under load from wrk. It does
// so for the fast path and for node:http alone. Run: npm run bench -- http

import { randomFillSync } from 'node:crypto';
import { utf8 } from '../src/base/bytes/index.ts';
import { startHttpServer } from '../src/server/http/index.ts';
import { Run } from './harness/run.ts';
import { loadByWrk } from './load/wrk.ts';
import { WRK } from './systems/rivals.ts';

const SECONDS = new Run({ name: 'http', options: { seconds: 3 }, tools: [WRK] }).options.seconds;
const SETTINGS = { table: 'bench', keys: 100_000, valueBytes: 256 };
const ACTIONS = { PutItem: 'put', GetItem: 'get' } as const;
const ITEM = utf8(`{"Item":{"pk":{"S":"key-1"},"v":{"S":"${'x'.repeat(200)}"}}}`);
const EMPTY = utf8('{}');

const random = {
  uint32: () => 1,
  fill: (target: Uint8Array) => {
    randomFillSync(target);
  },
};

async function measure(
  fastPath: boolean,
  operation: keyof typeof ACTIONS,
  connections: number,
): Promise<string> {
  const server = await startHttpServer({
    address: '127.0.0.1:0',
    fastPath,
    handle: ({ target }) =>
      Promise.resolve({
        status: 200,
        body: target?.endsWith('PutItem') ? EMPTY : ITEM,
        error: undefined,
      }),
    random,
    log: (event, fields) => console.error(event, fields),
    onFatal: (error) => {
      throw error;
    },
  });
  const port = Number(new URL(`http://${server.address}`).port);
  const load = (seconds: number) =>
    loadByWrk(SETTINGS, [port], ACTIONS[operation], connections, seconds);
  await load(1);
  const start = process.cpuUsage();
  const { requests, errors } = await load(SECONDS);
  if (errors > 0) throw new Error(`${errors} of ${requests} requests failed`);
  const { user, system } = process.cpuUsage(start);
  await server.close();
  const perRequest = (time: number) => (time / requests).toFixed(2);
  return `${perRequest(user + system)} µs a request (${perRequest(system)} of it in the kernel), ${Math.round(requests / SECONDS)} requests/s`;
}

for (const operation of ['PutItem', 'GetItem'] as const) {
  for (const connections of [16, 256]) {
    for (const fastPath of [true, false]) {
      const name = `${operation} at ${connections}, ${fastPath ? 'fast path' : 'node:http'}`;
      console.log(`${name.padEnd(26)} ${await measure(fastPath, operation, connections)}`);
    }
  }
}

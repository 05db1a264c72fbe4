import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { type StreamEvent, startCluster } from '../../../src/index.ts';
import { post } from '../../../src/tools/triggers/index.ts';
import { FlotillaProcess } from '../../process/processes.ts';
import { numberIn, POLL, Scene } from './scene.ts';

const TIMED_OUT = 'Task timed out after 3.00 seconds';

/**
 * AWS's Runtime Interface Emulator, as its handlers.go and rapidcore/server.go have it: the function's result, its error and a timeout all have
 * the status 200 and no header. A call during another one finds no reservation, and the process panics.
 */
async function emulatorOf(run: (event: StreamEvent) => Promise<string> | string) {
  let isReserved = false;
  const server = createServer((request, response) => {
    if (isReserved) return server.close().closeAllConnections();
    isReserved = true;
    void json(request).then(async (event) => {
      const body = await run(event as StreamEvent);
      isReserved = false;
      response.end(body);
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const url = new URL(`http://127.0.0.1:${port}/2015-03-31/functions/function/invocations`);
  return { url, hasCrashed: () => !server.listening };
}

test.each([
  [TIMED_OUT, TIMED_OUT],
  ['{"errorType":"Error","errorMessage":"no","trace":[]}', 'no'],
  ['{"errorType":"java.lang.NullPointerException","stackTrace":[]}', 'java.lang'],
])('[X6] the response %s of the emulator is a failure', async (body, reason) => {
  const { url } = await emulatorOf(() => body);
  await expect(post(url, {}, 30_000)).rejects.toThrow(`reported "${reason}`);
});

test('[X5] the emulator gets one call at a time, also after a timeout, and loses no record', async () => {
  const cluster = await startCluster({ nodes: 1 });
  onTestFinished(() => cluster.stop());
  const scene = await Scene.on(cluster);
  await scene.command({ kind: 'split-shard', shard: (await scene.shards())[0]?.id });
  await Promise.all([...'abcdefghijkl'].map((id, n) => scene.write([n], id)));
  const handled = new Set<number>();
  let calls = 0;
  const { url, hasCrashed } = await emulatorOf(async ({ Records }) => {
    if (++calls === 1)
      await expect.poll(() => trigger.stderr, POLL).toMatch(/timed out.*timed out/s);
    if (calls <= 2) return TIMED_OUT;
    for (const record of Records) handled.add(numberIn(record));
    return 'null';
  });
  const flags = ['--url', url.href, '--timeout', '1s', '--endpoint', cluster.clientConfig.endpoint];
  const trigger = new FlotillaProcess([
    'streams',
    'trigger',
    scene.table,
    '--name',
    'own',
    ...flags,
  ]);
  onTestFinished(async () => void (await trigger.end('SIGKILL')));
  await expect.poll(() => hasCrashed() || handled.size === 12, POLL).toBe(true);
  expect(hasCrashed()).toBe(false);
  expect(await trigger.end('SIGTERM')).toMatchObject({ code: 0 });
});

import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { PeerConnections } from '../../../src/server/startup/peer-regions.ts';

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('[U6] every message passes a dead and a frozen endpoint, compressed, and the frozen one is avoided', async () => {
  const sizes: number[] = [];
  let held = 0;
  const endpoints = [
    await serve(({ method }) => {
      held += Number(method === 'POST');
    }),
    await serve(({ socket }) => socket.destroy()),
    await serve((request, response) => {
      if (request.method === 'POST') sizes.push(Number(request.headers['content-length']));
      request.resume().on('end', () => response.end('{}'));
    }),
  ];
  const peers = new PeerConnections('us', [{ region: 'eu', endpoints }], {
    notice() {},
    warn() {},
  });
  onTestFinished(() => peers.close());
  for (let i = 0; i < 20; i++)
    expect(await peers.send('eu', new Uint8Array(100_000))).toBeInstanceOf(Uint8Array);
  expect(held).toBe(1);
  expect(Math.max(...sizes)).toBeLessThan(1_000);
});

test("[U10] a refused signature shows the peer's clock, although a proxy has set the header Date", async () => {
  const refusal = JSON.stringify({
    __type: 'com.amazon.coral.service#InvalidSignatureException',
    message:
      'Signature expired: 20260102T090000Z is now earlier than 20260102T104500Z (20260102T110000Z - 15 min.)',
  });
  const endpoints = [await serve((_, response) => response.writeHead(400).end(refusal))];
  const peers = new PeerConnections('us', [{ region: 'eu', endpoints }], {
    notice() {},
    warn() {},
  });
  onTestFinished(() => peers.close());
  expect(await peers.send('eu', new Uint8Array(1))).toMatchObject({
    kind: 'refused',
    time: Date.UTC(2026, 0, 2, 11),
  });
});

test('requests for a region that a reloaded file lacks are refused, not served locally', async () => {
  const endpoints = [await serve((_, response) => response.end('{}'))];
  const both = ['ap', 'eu'].map((region) => ({ region, endpoints }));
  const peers = new PeerConnections('us', both, {
    readPeers: () => both.slice(0, 1),
    notice() {},
    warn() {},
  });
  onTestFinished(() => peers.close());
  peers.reload();
  await expect(peers.forwarders.get('eu')?.('DeleteTable', '{}')).rejects.toThrow(
    'eu is not among the peers',
  );
});

test.each([
  ['access-key-id', { accessKeyId: '', secretAccessKey: 'secret' }],
  ['secret-access-key', { accessKeyId: 'id', secretAccessKey: '' }],
])('an empty %s is named in one warning, and in each refusal', async (setting, credentials) => {
  const refusal = JSON.stringify({ __type: '#InvalidSignatureException', message: 'no match' });
  const endpoints = [await serve((_, response) => response.writeHead(400).end(refusal))];
  const regions = [{ region: 'eu', endpoints, credentials }];
  const warnings: string[] = [];
  const peers = new PeerConnections('us', regions, {
    readPeers: () => regions,
    notice() {},
    warn: (message) => warnings.push(message),
  });
  onTestFinished(() => peers.close());
  peers.reload();
  const diagnosis = expect.stringContaining(`--peers has an empty ${setting} for eu`);
  expect(warnings).toEqual([diagnosis]);
  expect(await peers.send('eu', new Uint8Array(1))).toMatchObject({
    kind: 'refused',
    reason: diagnosis,
  });
});

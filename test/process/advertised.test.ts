import { once } from 'node:events';
import https from 'node:https';
import net from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import type { NodeList } from '../../src/tools/client/index.ts';
import { makeCertificates } from '../support/certificates.ts';
import {
  type ClusterNode,
  FlotillaProcess,
  freePorts,
  ProcessCluster,
  until,
} from './processes.ts';

const TIMEOUT_MS = 60_000;

/** Passes connections on, as a published port does. Returns a function that says how many bytes the listener has sent back. */
async function forward(from: number, to: number): Promise<() => number> {
  const sockets = new Set<net.Socket>();
  const server = net.createServer((outer) => {
    const inner = net.connect(to, '127.0.0.1');
    outer.pipe(inner).pipe(outer);
    sockets.add(inner);
    for (const socket of [outer, inner])
      socket.on('error', () => {}).on('close', () => [outer, inner].map((one) => one.destroy()));
  });
  await once(server.listen(from, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return () => [...sockets].reduce((sum, { bytesRead }) => sum + bytesRead, 0);
}

test('hosts behind forwarded ports form a cluster, and name only their advertised addresses', async () => {
  const cluster = await ProcessCluster.create(5);
  onTestFinished(() => cluster.stop());
  const certificates = await makeCertificates();
  onTestFinished(() => certificates.remove());
  // The ports of the other nodes are left for the second process of the first host, and for its --process-ports.
  const [a, , own, , b] = cluster.nodes as [
    ClusterNode,
    ClusterNode,
    ClusterNode,
    ClusterNode,
    ClusterNode,
  ];
  const [outer = 0] = await freePorts(7);
  const [aHttp, aOwn, aPeer, bHttp, bPeer] = [outer, outer + 1, outer + 3, outer + 5, outer + 6];
  const ask = <Body>(port: number, path: string, target?: string) =>
    new Promise<Body | undefined>((resolve) => {
      const headers = {
        host: `database.test:${port}`,
        ...(target && { 'x-amz-target': `DynamoDB_20120810.${target}` }),
      };
      const to = {
        host: '127.0.0.1',
        servername: 'localhost',
        port,
        path,
        agent: false,
        ca: certificates.ca,
      };
      https
        .request({ ...to, method: target ? 'POST' : 'GET', headers }, (response) =>
          resolve(json(response).catch(() => undefined) as Promise<Body | undefined>),
        )
        .on('error', () => resolve(undefined))
        .end(target && '{}');
    });
  const listAt = (port: number) => ask<NodeList>(port, '/_flotilla/nodes');
  const tls = certificates.flagsOf('n1');

  const refused = await cluster.startWith(a, [
    ...cluster.argumentsOf(a, `n1=127.0.0.1:${a.peerPort}`),
    '--advertise-peer',
    `localhost:${aPeer}`,
  ]).finished;
  expect(refused).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`and --advertise-peer is localhost:${aPeer}`),
  });

  const first = cluster.startWith(a, [
    ...cluster.argumentsOf(a, `n1=127.0.0.1:${aPeer}`),
    ...tls,
    ...['--insecure', '--processes', '2', '--process-ports', `${own.httpPort}`],
    ...['--advertise-http', `database.test:${aHttp}`, '--advertise-process-ports', `${aOwn}`],
    ...['--advertise-peer', `127.0.0.1:${aPeer}`],
  ]);
  // No port is forwarded yet, so the processes must find each other without that.
  await until(
    'both processes are listed',
    async () => (await listAt(a.httpPort))?.processes?.length === 2,
    TIMEOUT_MS,
  );
  expect(first.stderr).toContain('the certificate of the API is not valid for database.test');

  await forward(aHttp, a.httpPort);
  await forward(bHttp, b.httpPort);
  for (const i of [0, 1]) await forward(aOwn + i, own.httpPort + i);
  const peerBytes = [
    await forward(aPeer, a.peerPort),
    await forward(aPeer + 1, a.peerPort + 1),
    await forward(bPeer, b.peerPort),
  ];
  cluster.startWith(b, [
    ...cluster.argumentsOf(b, ''),
    ...tls,
    '--join',
    `127.0.0.1:${aPeer}`,
    '--advertise-peer',
    `127.0.0.1:${bPeer}`,
  ]);
  const isReady = async () =>
    (await listAt(aHttp))?.nodes.filter(({ ready }) => ready).length === 2 &&
    (await listAt(bHttp))?.processes?.length === 2;
  await until('the second host has joined', isReady, TIMEOUT_MS);
  expect(peerBytes.filter((bytes) => bytes() > 0).length).toBeGreaterThanOrEqual(2);

  // The second host advertises no address for clients, and takes the one at which it was asked.
  expect(await listAt(bHttp)).toMatchObject({
    nodes: [aHttp, bHttp].map((port) => ({ address: `database.test:${port}` })),
    processes: [aOwn, aOwn + 1].map((port) => ({ address: `database.test:${port}` })),
  });
  expect(await listAt(aOwn + 1)).toMatchObject({ processName: 'n1.2' });
  for (const [asked, named] of [
    [aOwn + 1, aHttp],
    [bHttp, bHttp],
  ] as const) {
    expect(await ask(asked, '/', 'DescribeEndpoints')).toMatchObject({
      Endpoints: [{ Address: `database.test:${named}` }],
    });
    expect(await ask(asked, '/localnodes')).toEqual(['database.test']);
  }
  const endpoint = ['--endpoint', `https://127.0.0.1:${bHttp}`, '--tls-ca', certificates.caFile];
  // A node that is busy with the new replicas may report too late for one status.
  await expect
    .poll(() => new FlotillaProcess(['doctor', '--checks', 'nodes', ...endpoint]).finished)
    .toMatchObject({ code: 0, stdout: expect.not.stringContaining('loopback') });
  const { stdout } = await new FlotillaProcess(['nodes', 'list', ...endpoint]).finished;
  for (const port of [aPeer, aPeer + 1, bPeer]) expect(stdout).toContain(`127.0.0.1:${port}`);
});

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'vitest';
import { FENCE_MS } from '../../src/base/timing/index.ts';
import { type ClusterNode, call, ProcessCluster, until } from './processes.ts';

const TABLE = 'frozen';
const WAITING = 50;

/** With a query, the request goes through node:http instead of the fast path. */
function putOf(key: string, path: string): string {
  const body = JSON.stringify({ TableName: TABLE, Item: { pk: { S: key } } });
  const headers = [
    'Host: localhost',
    'X-Amz-Target: DynamoDB_20120810.PutItem',
    'Content-Type: application/x-amz-json-1.0',
    `Content-Length: ${body.length}`,
  ];
  return [`POST ${path} HTTP/1.1`, ...headers, '', body].join('\r\n');
}

async function connected(port: number): Promise<net.Socket> {
  const socket = net.connect(port, '127.0.0.1').on('error', () => {});
  await once(socket, 'connect');
  return socket.resume();
}

test.concurrent.for([
  { frozen: 'a node', processes: 1, stopsParent: true, stopsNodes: true },
  { frozen: 'a supervisor', processes: 2, stopsParent: true, stopsNodes: false },
  { frozen: 'the processes of a supervisor', processes: 2, stopsParent: false, stopsNodes: true },
])(
  '[S9] requests that wait through a freeze of $frozen are dropped',
  async ({ processes, stopsParent, stopsNodes }, { expect, onTestFinished }) => {
    const cluster = await created(2 * processes);
    onTestFinished(() => cluster.stop());
    const [host] = cluster.nodes as [ClusterNode];
    const ownPort = cluster.nodes[processes]?.peerPort as number;
    const parent = cluster.startWith(host, [
      ...cluster.argumentsOf(host, `n1=127.0.0.1:${host.peerPort}`),
      '--processes',
      `${processes}`,
      '--process-ports',
      `${ownPort}`,
    ]).child.pid as number;
    await cluster.ready([host]);
    await cluster.createTable(TABLE);
    const nodes = () =>
      processes === 1
        ? []
        : execFileSync('pgrep', ['-P', `${parent}`], { encoding: 'utf8' })
            .trim()
            .split('\n')
            .map(Number);
    await until('all processes run', () => processes === 1 || nodes().length === processes);
    const open = [];
    for (const path of stopsNodes ? ['/', '/?slow'] : []) {
      const socket = await connected(host.httpPort);
      socket.write(putOf('before', path));
      await once(socket, 'data');
      open.push(socket);
    }

    const stopped = [...(stopsParent ? [parent] : []), ...(stopsNodes ? nodes() : [])];
    const sockets = [...open];
    for (const pid of stopped) process.kill(pid, 'SIGSTOP');
    try {
      const end = performance.now() + FENCE_MS + 1_000;
      for (let i = 0; i < WAITING; i++)
        sockets.push(await connected(stopsNodes && i % 2 === 1 ? ownPort : host.httpPort));
      // A client that gives up closes its side, and the request is still there to be read.
      for (const [i, socket] of sockets.entries()) socket.end(putOf(`unread ${i}`, '/'));
      await until('the freeze is long enough', () => performance.now() > end);
    } finally {
      for (const pid of stopped) process.kill(pid, 'SIGCONT');
    }

    await until('all connections are closed', () => sockets.every(({ destroyed }) => destroyed));
    const put = () =>
      call(host.httpPort, 'PutItem', { TableName: TABLE, Item: { pk: { S: 'after' } } });
    await until('the host serves again', () =>
      put().then(
        ({ status }) => status === 200,
        () => false,
      ),
    );
    const keys = [...(await cluster.scan(host, TABLE)).keys()];
    expect(keys.filter((key) => key !== 'before')).toEqual(['after']);
  },
);

let lastCreated: Promise<unknown> = Promise.resolve();

/** The search for consecutive ports cannot run twice at a time. */
function created(processes: number): Promise<ProcessCluster> {
  const cluster = lastCreated.then(() => ProcessCluster.create(processes));
  lastCreated = cluster;
  return cluster;
}

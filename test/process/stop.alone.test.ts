import { spawnSync } from 'node:child_process';
import { open } from 'node:fs/promises';
import http from 'node:http';
import { dirname, join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { initOf } from '../deploy/container.ts';
import { type ClusterNode, call, PROGRAM, ProcessCluster, until } from './processes.ts';

const CLIENTS = 32;
const EVERY_MS = 64;
const STOPS = 3;
/** Runs a program as process 1 of a new namespace, as a container engine does. */
const AS_INIT = ['unshare', '--pid', '--fork', '--kill-child'] as const;
const canBeInit = spawnSync(AS_INIT[0], [...AS_INIT.slice(1), 'true']).status === 0;

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

/** Writes at a steady rate on one keep-alive connection, and returns the first outcome that is not a success. */
async function writeUntilFailure(node: ClusterNode, client: number, onWritten: () => void) {
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  const request = { TableName: 'ships', Item: { pk: { S: `${client}` } } };
  const phase = (client * EVERY_MS) / CLIENTS;
  try {
    for (;;) {
      const dueInMs = EVERY_MS - ((performance.now() + phase) % EVERY_MS);
      await new Promise((resolve) => setTimeout(resolve, dueInMs));
      const { status } = await call(node.httpPort, 'PutItem', request, agent);
      if (status !== 200) return `status ${status}`;
      onWritten();
    }
  } catch (error) {
    return (error as NodeJS.ErrnoException).code;
  } finally {
    agent.destroy();
  }
}

test('[H5] without a load balancer, SIGTERM resets no request on a keep-alive connection', async () => {
  cluster = await ProcessCluster.start();
  await cluster.createTable('ships');
  for (const node of cluster.nodes.slice(0, STOPS)) {
    let written = 0;
    const outcomes = Array.from({ length: CLIENTS }, (_, client) =>
      writeUntilFailure(node, client, () => written++),
    );
    await until('the clients are at work', () => written > 10 * CLIENTS);
    expect(await cluster.process(node).end('SIGTERM')).toMatchObject({ code: 0 });
    // A refused connection has carried no request, so the client knows that it may go elsewhere.
    expect(await Promise.all(outcomes)).toEqual(Array(CLIENTS).fill('ECONNREFUSED'));
    cluster.startNode(node);
    await cluster.ready();
  }
});

test.runIf(canBeInit).each([
  ['SIGTERM', 143],
  ['SIGINT', 130],
])('as process 1, a node that is still starting exits at %s', async (signal, code) => {
  cluster = await ProcessCluster.create(1);
  const [node] = cluster.nodes as [ClusterNode];
  // The configuration is a named pipe, so that the start waits for this test.
  const config = join(dirname(node.directory), 'flotilla.toml');
  expect(spawnSync('mkfifo', [config]).status).toBe(0);
  cluster.nodeArguments = ['--config', config];
  const started = cluster.startNode(node, undefined, [...AS_INIT, process.execPath, PROGRAM]);
  const pipe = await open(config, 'w');
  process.kill(initOf(started.child), signal);
  await pipe.close();
  await until('the node has exited', () => !started.isRunning);
  expect(await started.finished).toMatchObject({ code });
});

test.runIf(canBeInit)('as process 1, a node that has started stops gracefully', async () => {
  cluster = await ProcessCluster.create(1);
  const [node] = cluster.nodes as [ClusterNode];
  const started = cluster.startNode(node, undefined, [...AS_INIT, process.execPath, PROGRAM]);
  await cluster.ready();
  process.kill(initOf(started.child), 'SIGTERM');
  expect(await started.finished).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('SIGTERM: the node stops'),
  });
});

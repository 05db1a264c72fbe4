// The commands of the chart against real nodes. A mock of the API server plays the controller of the StatefulSet.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'smol-toml';
import { expect, onTestFinished, test } from 'vitest';
import { MockKubernetes } from '../cli/mock-kubernetes.ts';
import {
  type ClusterNode,
  call,
  doctorAt,
  FlotillaProcess,
  freePorts,
  ProcessCluster,
  until,
} from '../process/processes.ts';

/** Starts a StatefulSet `db`. The pods from the fourth on have `processes` nodes. */
async function startPods(size: number, processes = 1) {
  const kubernetes = await MockKubernetes.start();
  const cluster = await ProcessCluster.create(size);
  onTestFinished(() => cluster.stop());
  const pods: ClusterNode[] = [];
  for (const [i, node] of cluster.nodes.entries()) {
    const [peerPort = 0] = await freePorts(processes);
    pods.push({ ...node, name: `db-${i}`, peerPort });
  }
  const pod = (ordinal: number) => pods[ordinal] as ClusterNode;
  const first = pods.slice(0, 3).map(({ name, peerPort }) => `${name}=127.0.0.1:${peerPort}`);
  const start = (ordinal: number, ...more: string[]) => {
    const { name } = pod(ordinal);
    const joining = ['--join', `127.0.0.1:${pod(0).peerPort}`, '--processes', `${processes}`];
    const way = ordinal < 3 ? ['--initial-cluster', first.join()] : joining;
    cluster.startWith(pod(ordinal), [...cluster.argumentsOf(pod(ordinal), ''), ...way, ...more]);
    kubernetes.put('pods', { metadata: { name } });
    const metadata = { name: `data-${name}`, labels: { 'app.kubernetes.io/name': 'db' } };
    if (!kubernetes.get('persistentvolumeclaims', metadata.name))
      kubernetes.put('persistentvolumeclaims', { metadata });
  };
  const stop = (ordinal: number) => cluster.process(pod(ordinal)).end('SIGTERM');
  const setSize = (replicas: number) =>
    kubernetes.put('statefulsets', { metadata: { name: 'db' }, spec: { replicas } });
  const endpoint = ['--endpoint', `http://127.0.0.1:${pod(0).httpPort}`];
  const nodes = async () => (await cluster.status()).nodes;
  const settle = async (count: number) => {
    await cluster.ready([pod(0)]);
    await until(`${count} nodes are members`, async () => (await nodes()).length === count);
    await until('the groups are whole', async () => (await doctorAt(pod(0))).code === 0);
  };
  setSize(size);
  for (const ordinal of pods.keys()) start(ordinal);
  await settle(3 + (size - 3) * processes);
  return {
    ...{ kubernetes, cluster, pod, start, stop, setSize, nodes, settle },
    flotilla: (...args: string[]) => new FlotillaProcess([...args, ...endpoint]),
    prepare: (to: number, ...more: string[]) =>
      kubernetes.run('kubernetes', 'prepare', 'db', `--size=${to}`, ...endpoint, ...more),
    claims: () => kubernetes.all('persistentvolumeclaims').map(({ metadata }) => metadata.name),
  };
}

test('a lower size stops no pod before all that leave are empty, and can be cancelled and repeated', async () => {
  const set = await startPods(5, 2);
  const { kubernetes, cluster, pod, prepare, nodes } = set;
  const exits: (number | null)[] = [];
  const scaled: number[] = [];
  kubernetes.onScale = (replicas) => {
    scaled.push(replicas);
    void set.stop(replicas).then(({ code }) => {
      exits.push(code);
      kubernetes.delete('pods', pod(replicas).name);
    });
  };
  const refusal = async (to: number, ...more: string[]) => {
    const { code, stderr } = await prepare(to, ...more);
    expect([code, scaled]).toEqual([1, []]);
    return stderr;
  };
  const drained = async () => (await nodes()).flatMap(({ name, drain }) => (drain ? name : []));
  await cluster.createTable('ships');
  const written = new Map(Array.from({ length: 100 }, (_, i) => [`${i}`, 'x'.repeat(300_000)]));
  for (const [pk, v] of written) {
    const request = { TableName: 'ships', Item: { pk: { S: pk }, v: { S: v } } };
    expect((await call(pod(0).httpPort, 'PutItem', request)).status).toBe(200);
  }

  expect(await refusal(1)).toContain('3 replicas need 3 pods, and 1 would remain');
  await set.stop(1);
  expect(await refusal(3)).toContain('is down: db-1');
  expect(await prepare(5)).toMatchObject({ code: 0 });
  expect(await drained()).toEqual([]);
  set.start(1);
  await set.settle(7);

  await set.flotilla('nodes', 'limit', '1').finished;
  expect(await refusal(3, '--timeout=1s')).toMatch(
    /time is up.*No pod has stopped.*size=5 to cancel/,
  );
  expect(await drained()).toEqual(expect.arrayContaining(['db-4', 'db-4.2']));
  expect(await prepare(5)).toMatchObject({ code: 0 });
  await until('the drain is cancelled', async () => (await drained()).length === 0);

  await refusal(3, '--timeout=1s');
  await set.flotilla('nodes', 'limit', 'none').finished;
  const { code, stdout } = await prepare(3);
  expect({ code, scaled, exits }).toEqual({ code: 0, scaled: [4, 3], exits: [0, 0] });
  expect(stdout).toMatch(/db-4 is empty.*db-3 is empty.*db-4 is removed.*db-3 is removed/s);
  expect(set.claims()).toEqual(['data-db-0', 'data-db-1', 'data-db-2']);
  await set.settle(3);
  expect(await cluster.lost(pod(0), 'ships', written)).toEqual([]);

  expect(await prepare(4, '--replicas=3')).toMatchObject({ code: 0 });
  rmSync(pod(3).directory, { recursive: true });
  set.start(3);
  await set.settle(5);
}, 300_000);

test('a job finishes the removal that another one has begun, and deletes no other claim', async () => {
  const set = await startPods(5);
  const { kubernetes, prepare } = set;
  // The job ends after it has stopped the pod.
  kubernetes.onScale = () => {
    kubernetes.failure = 400;
  };
  expect(await prepare(4)).toMatchObject({ code: 1 });
  await set.stop(4);
  kubernetes.failure = undefined;
  // This is `kubectl scale`.
  await set.stop(3);
  set.setSize(3);
  expect((await prepare(3)).stdout).toContain('db-4 is removed');
  expect(set.claims()).toEqual(['data-db-0', 'data-db-1', 'data-db-2', 'data-db-3']);
  expect(await prepare(5, '--replicas=5')).toMatchObject({ code: 0 });
  await until('five replicas are chosen', async () => (await set.cluster.status()).replicas === 5);
  // Helm has not applied that upgrade, and the operator goes back to the former values.
  expect((await prepare(5, '--replicas=3')).stdout).toContain('groups change to 3 replicas');
}, 300_000);

test('a stopping pod waits for another one, and a member keeps its zone without an answer', async () => {
  const set = await startPods(3);
  const { kubernetes, pod } = set;
  const [from, to] = [join(kubernetes.directory, 'from'), join(kubernetes.directory, 'to')];
  writeFileSync(from, 'auth = true\n');
  const zoneFor = async (data: string) => {
    const args = [from, to, '--machine=m1', '--node=db-1', `--data=${data}`];
    expect(await kubernetes.run('kubernetes', 'zone', ...args)).toMatchObject({ code: 0 });
    const { zone, ...others } = parse(readFileSync(to, 'utf8'));
    expect(others).toEqual({ auth: true });
    return zone;
  };
  const awaitTurn = (...more: string[]) =>
    set.flotilla('kubernetes', 'await-turn', 'db-0', ...more);

  expect(await awaitTurn().finished).toMatchObject({ code: 0, stdout: '' });
  await set.stop(1);
  expect((await awaitTurn('--timeout=1s').finished).stderr).toContain('the time is up');
  const waiting = awaitTurn('--timeout=1h');
  onTestFinished(() => void waiting.child.kill());
  await until('it waits', () => waiting.stdout.includes('db-1'));

  const labels = { 'topology.kubernetes.io/zone': 'east' };
  kubernetes.put('nodes', { metadata: { name: 'm1', labels } });
  expect(await zoneFor(pod(1).directory)).toBe('east');
  expect(waiting.isRunning).toBe(true);
  set.start(1, '--zone=east');
  expect(await waiting.exited()).toMatchObject({ code: 0 });
  const isInZone = async () => (await set.cluster.status(pod(1))).nodes[1]?.zone === 'east';
  await until('the member has its new zone', isInZone);
  await set.stop(1);

  kubernetes.put('nodes', { metadata: { name: 'm1' } });
  expect(await zoneFor(pod(1).directory)).toBe('east');
  expect(await zoneFor(join(kubernetes.directory, 'empty'))).toBeUndefined();
  kubernetes.failure = 503;
  expect(await zoneFor(pod(1).directory)).toBe('east');

  await set.stop(2);
  expect(await awaitTurn('--timeout=1h').exited()).toMatchObject({ code: 0 });
  await set.stop(0);
  expect(await awaitTurn('--timeout=1h').exited()).toMatchObject({ code: 0 });
}, 300_000);

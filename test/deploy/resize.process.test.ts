// The commands of the chart against real nodes. A mock of the API server plays the controller of the StatefulSet.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'smol-toml';
import { expect, onTestFinished, test } from 'vitest';
import { AdminClient } from '../../src/cli/client/admin-client.ts';
import { Installation } from '../../src/cli/kubernetes/installation.ts';
import type { StatefulSet } from '../../src/cli/kubernetes/objects.ts';
import type { Plan } from '../../src/cli/kubernetes/plan.ts';
import { resize } from '../../src/cli/kubernetes/resize.ts';
import { claimOf, MockKubernetes, PLAN, SELECTED } from '../cli/mock-kubernetes.ts';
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
    kubernetes.put('pods', { metadata: { name, labels: SELECTED } });
    if (!kubernetes.get('persistentvolumeclaims', `data-${name}`))
      kubernetes.put('persistentvolumeclaims', claimOf(`data-${name}`));
  };
  const stop = (ordinal: number) => cluster.process(pod(ordinal)).end('SIGTERM');
  const setSize = (replicas: number) =>
    kubernetes.put('statefulsets', { metadata: { name: 'db' }, spec: { replicas } });
  const endpoint = `http://127.0.0.1:${pod(0).httpPort}`;
  const api = kubernetes.connect();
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
    flotilla: (...args: string[]) => new FlotillaProcess([...args, '--endpoint', endpoint]),
    size: () => (kubernetes.get('statefulsets', 'db') as StatefulSet).spec.replicas,
    /** Takes the job's steps until it says this, or else until it is finished. */
    resize: (values: Partial<Plan>, text = /^$/) =>
      until(`the job says ${text}`, async () => {
        const installation = await Installation.read(api, { ...PLAN, endpoint, ...values });
        const admin = new AdminClient(endpoint);
        const obstacle = await resize(installation, admin, await admin.tryStatus()).catch(
          (error: Error) => ({ text: error.message }),
        );
        return text.test(obstacle?.text ?? '');
      }),
    claims: () => kubernetes.all('persistentvolumeclaims').map(({ metadata }) => metadata.name),
  };
}

test('a lower size stops no pod before all that leave are empty, and can be cancelled and repeated', async () => {
  const set = await startPods(5, 2);
  const { kubernetes, cluster, pod, nodes } = set;
  const exits: (number | null)[] = [];
  const scaled: number[] = [];
  const drained = async () => (await nodes()).flatMap(({ name, drain }) => (drain ? name : []));
  kubernetes.onChange = () => {
    const size = set.size();
    if (size >= (scaled.at(-1) ?? 5)) return;
    scaled.push(size);
    void set.stop(size).then(({ code }) => {
      exits.push(code);
      kubernetes.delete('pods', pod(size).name);
    });
  };
  await cluster.createTable('ships');
  const written = new Map(Array.from({ length: 100 }, (_, i) => [`${i}`, 'x'.repeat(300_000)]));
  for (const [pk, v] of written) {
    const request = { TableName: 'ships', Item: { pk: { S: pk }, v: { S: v } } };
    expect((await call(pod(0).httpPort, 'PutItem', request)).status).toBe(200);
  }

  await set.resize({ size: 1 }, /3 replicas need 3 pods, and 1 would remain/);
  await set.stop(1);
  await set.resize({ size: 3 }, /is down: db-1/);
  expect([await drained(), scaled]).toEqual([[], []]);
  set.start(1);
  await set.settle(7);

  await set.flotilla('nodes', 'limit', '1').finished;
  await set.resize({ size: 3 }, /^db-\S+ has /);
  expect((await drained()).sort()).toEqual(['db-3', 'db-3.2', 'db-4', 'db-4.2']);
  await set.resize({});
  await until('the drain is cancelled', async () => (await drained()).length === 0);
  expect(scaled).toEqual([]);

  await set.flotilla('nodes', 'limit', 'none').finished;
  await set.resize({ size: 3 });
  expect({ scaled, exits }).toEqual({ scaled: [4, 3], exits: [0, 0] });
  await set.settle(3);
  expect(await cluster.lost(pod(0), 'ships', written)).toEqual([]);

  await set.resize({ size: 4 }, /data-db-3 is left of a node that was drained/);
  expect([set.size(), set.claims().length]).toEqual([3, 5]);
  await set.resize({ size: 4, deleteDrainedClaims: true });
  expect([set.size(), set.claims()]).toEqual([4, ['data-db-0', 'data-db-1', 'data-db-2']]);
  rmSync(pod(3).directory, { recursive: true });
  set.start(3);
  await set.settle(5);
}, 300_000);

test('a job finishes the removal that another one has begun, and starts a pod that was not drained', async () => {
  const set = await startPods(5);
  const { kubernetes } = set;
  await set.resize({ size: 4 }, /db-4 is empty, and stops/);
  // This is `kubectl scale`.
  set.setSize(3);
  for (const ordinal of [4, 3]) {
    await set.stop(ordinal);
    kubernetes.delete('pods', `db-${ordinal}`);
  }
  kubernetes.put('persistentvolumeclaims', claimOf('data-db-7'));
  await set.resize({}, /the size becomes 4/);
  set.start(3);
  await set.resize({ deleteDrainedClaims: true });
  await set.settle(4);
  expect(set.claims()).toEqual([0, 1, 2, 3, 7].map((ordinal) => `data-db-${ordinal}`));
}, 300_000);

test('a stopping pod waits for another one, and a member keeps its zone without an answer', async () => {
  const set = await startPods(3);
  const { kubernetes, pod } = set;
  const [from, to] = [join(kubernetes.directory, 'from'), join(kubernetes.directory, 'to')];
  writeFileSync(from, 'auth = true\n');
  const zoneFor = async (data: string) => {
    const args = [from, to, '--machine=m1', '--node=db-1', `--data=${data}`];
    expect(await kubernetes.run('kubernetes', 'configure', ...args)).toMatchObject({ code: 0 });
    const { zone, ...others } = parse(readFileSync(to, 'utf8'));
    expect(others).toMatchObject({ auth: true });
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

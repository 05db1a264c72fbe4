import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { blockWith } from '../support/manual.ts';
import {
  clear,
  folderOf,
  k,
  offerVolumes,
  type Pod,
  podOf,
  pods,
  secretFile,
  statusVia,
  untilReady,
  untilWhole,
} from './kubernetes.ts';
import { Load } from './load.ts';
import { inWork } from './places.ts';
import { task } from './scene.ts';
import { attempt, sh, until, untilSuccess } from './shell.ts';

const UPGRADE =
  'helm upgrade flotilla deploy/helm/flotilla --namespace flotilla --reset-then-reuse-values';
const MISSED_BYTES = 200e6;

/** The life of a cluster that the chart has installed. */
export async function chart(): Promise<void> {
  await clear();
  await install();
  const secrets = await secretsNow();
  const load = await Load.start();
  try {
    await task('a rolling update with 200 MB to catch up', load, () => roll(load));
    await task('from three pods to five', load, () => resize(5), { down: 0 });
    await task('a size that is too low', load, refuseSize, { down: 0 });
    await task('from five pods to three', load, () => resize(3), { down: 2 });
    await task('kubectl drain', load, drain);
    await task('a lost volume', load, loseVolume);
    await task('a dead machine', load, loseMachine, { failures: true });
    await load.stop();
    await task('two emptied volumes', load, emptyTwoVolumes, { down: 3 });
    await task('an uninstall and an install', load, reinstall, { down: 3 });
    assert.deepEqual(await secretsNow(), secrets, 'a generated secret was replaced');
    load.resume();
    await task('from three pods to four, again', load, () => resize(4), { down: 0 });
  } finally {
    await load.stop();
  }
}

function secretsNow(): Promise<string[]> {
  return Promise.all([
    secretFile('flotilla-master-key', 'master.key'),
    secretFile('flotilla-tls', 'tls.key'),
  ]);
}

/** Runs the command of the manual, and then the commands that it prints. */
async function install(): Promise<void> {
  const notes = await sh(blockWith('installing.md', 'helm install'));
  const commands = notes.slice(notes.indexOf('NOTES:')).match(/^ {2}.*$/gm) ?? [];
  const folder = inWork('run/notes');
  mkdirSync(folder, { recursive: true });
  assert.match(await sh(commands.join('\n'), folder), /{"TableNames":\[\]}/);
  await untilWhole(3);
  await assertZones();
}

export async function assertZones(): Promise<void> {
  const expected = (await pods()).map(
    ({ name, machine = '' }) => `${name} ${'abc'[(Number(machine.slice(1)) - 1) % 3]}`,
  );
  const { nodes } = await statusVia('flotilla-0');
  assert.deepEqual(nodes.map(({ name, zone }) => `${name} ${zone}`).sort(), expected);
}

/** Its volume ties a pod to its machine, so that it stays away while that machine is cordoned. */
async function untilHeldBack({ name, uid }: Pod): Promise<void> {
  await until(`${name} has stopped`, async () => {
    const now = await podOf(name);
    return now !== undefined && now.uid !== uid;
  });
}

async function roll(load: Load): Promise<void> {
  const before = await pods();
  await sh(`kubectl cordon ${before.map(({ machine }) => machine).join(' ')}`);
  await sh(`${UPGRADE} --set options.replace-after=20m`);
  for (const pod of before.toReversed()) {
    await untilHeldBack(pod);
    await load.bulk(MISSED_BYTES);
    const other = pod.name === 'flotilla-0' ? 'flotilla-1' : 'flotilla-0';
    const missed = (await statusVia(other)).groups;
    await sh(`kubectl uncordon ${pod.machine}`);
    await until(`${pod.name} is ready`, async () => !!(await podOf(pod.name))?.isReady);
    for (const [i, { id, commit, lag }] of (await statusVia(pod.name)).groups.entries()) {
      const applied = commit - (lag[pod.name] ?? commit);
      assert(applied >= (missed[i]?.commit ?? 0), `${pod.name} is ready, but lags in group ${id}`);
    }
  }
  await k('rollout status statefulset/flotilla');
  await untilWhole(3);
}

/** The pods that stay must not restart. */
async function resize(size: number): Promise<void> {
  await offerVolumes();
  const staying = (await pods()).slice(0, size);
  await sh(`${UPGRADE} --set size=${size}`);
  await untilWhole(size);
  assert.deepEqual((await pods()).slice(0, staying.length), staying);
  await assertZones();
}

async function refuseSize(): Promise<void> {
  const before = await pods();
  assert.notEqual((await attempt(`${UPGRADE} --set size=1`)).code, 0);
  assert.deepEqual(await pods(), before);
}

/** A second machine is drained only when the pod of the first one is back. */
async function drain(): Promise<void> {
  const [, first, second] = (await pods()) as [Pod, Pod, Pod];
  await sh(`kubectl drain ${first.machine}`);
  const refused = await attempt(`kubectl drain ${second.machine} --timeout 10s`);
  assert.match(refused.text, /would violate the pod's disruption budget/);
  await Promise.all([
    sh(`kubectl drain ${second.machine}`),
    sh(`kubectl uncordon ${first.machine}`),
  ]);
  await sh(`kubectl uncordon ${second.machine}`);
  await untilWhole(3);
}

async function loseVolume(): Promise<void> {
  await offerVolumes();
  const [pod, folder] = [(await podOf('flotilla-2')) as Pod, await folderOf('flotilla-2')];
  await sh(blockWith('installing.md', 'delete pvc'));
  await untilHeldBack(pod);
  await untilReady(3);
  // Kubernetes may stop the next pod now.
  for (const { id, voters, changing } of (await statusVia('flotilla-1')).groups)
    assert(voters.length === 3 && !changing, `group ${id} has ${voters}, but all pods are ready`);
  await untilWhole(3);
  assert.notEqual(await folderOf('flotilla-2'), folder);
  await assertZones();
}

async function loseMachine(): Promise<void> {
  const { name, machine } = (await podOf('flotilla-1')) as Pod;
  await sh(`lab halt ${machine}`);
  await until(`Kubernetes misses ${name}`, async () => !(await podOf(name))?.isReady);
  await sh(`lab boot ${machine}`);
  await untilWhole(3);
}

/** The directories are only moved aside, so that the cluster can go on when they are back. */
async function emptyTwoVolumes(): Promise<void> {
  const names = ['flotilla-0', 'flotilla-1'];
  const { cluster } = await statusVia('flotilla-2');
  const folders = await Promise.all(names.map(folderOf));
  const restartWith = async (change: (folder: string) => string) => {
    const machines = (await pods()).map(({ machine }) => machine).join(' ');
    await sh(`kubectl cordon ${machines}`);
    await k(`delete pod ${names.join(' ')} --grace-period 1`);
    for (const folder of folders) await sh(change(folder));
    await sh(`kubectl uncordon ${machines}`);
  };
  await restartWith((folder) => `mv ${folder} ${folder}.kept && install -d -m 755 ${folder}`);
  // Each has looked for its cluster, and says again and again why it waits.
  for (const name of names) {
    const logs = `kubectl --namespace flotilla logs ${name} -c flotilla`;
    await untilSuccess(`[ "$(${logs} | grep -c majority)" -ge 2 ]`);
  }
  for (const name of names) {
    assert.equal((await statusVia(name)).configNumber, 0, `${name} belongs to a cluster`);
    assert.equal((await podOf(name))?.isReady, false);
  }
  await restartWith((folder) => `rm -r ${folder} && mv ${folder}.kept ${folder}`);
  await untilWhole(3);
  assert.equal((await statusVia('flotilla-0')).cluster, cluster);
}

async function reinstall(): Promise<void> {
  await sh('helm uninstall flotilla --namespace flotilla --wait');
  await untilReady(0);
  await sh(blockWith('installing.md', 'helm install'));
  await untilWhole(3);
}

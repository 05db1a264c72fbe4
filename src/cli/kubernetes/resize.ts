import type { AdminClient } from '../client/admin-client.ts';
// Sets the number of pods, which no rendered file does. No pod stops before all that are to leave are empty. A pod stops before its nodes
// are removed, because a removed node exits at once, while the service still sends it requests.

import type { ClusterStatus } from '../../cluster/node/index.ts';
import { countHosts, hostOf, REPLICAS } from '../../state/controller/index.ts';
import { command } from '../client/connection-flags.ts';
import { print } from '../output/print.ts';
import { progressText } from '../output/progress.ts';
import { ignoringStatus } from './api.ts';
import { type Installation, ordinalOf, ordinals, sizeWith } from './installation.ts';
import { isSingle, writeMembers } from './members.ts';
import { annotationOf } from './objects.ts';
import type { Outcome } from './obstacle.ts';
import { nodesOfPod } from './turn.ts';

/** The annotation of a claim that records how far its pod has got in leaving the cluster, so that a later job can go on from there. */
const LEAVING = 'flotilla/leaving';

/**
 * `draining` is set before the drain begins. `empty` is set when the pod has stopped without replicas, and before its nodes are removed.
 * `unused` is for a pod that was no member. Its claim is never deleted, since a node that was forgotten may have the only copy of something.
 */
type Mark = 'draining' | 'empty' | 'unused';

/** Takes the next steps towards the size of the plan. `status` is the reason if there is none. */
export async function resize(
  installation: Installation,
  admin: AdminClient,
  status: ClusterStatus | string,
): Promise<Outcome> {
  const { plan } = installation;
  const least = Math.max(installation.size, neededSize(installation, status));
  const usual = plan.replicas === 5 ? 5 : isSingle(installation) ? 1 : REPLICAS;
  const wanted = plan.size ?? Math.max(least, usual);
  // The directory of a removed node can never join again.
  const emptied = ordinals(least, wanted).find((one) => markOf(installation, one) === 'empty');
  const size = Math.max(least, emptied ?? wanted);
  await writeMembers(installation, size);
  if (size !== installation.size) {
    await installation.change({ replicas: size });
    return { text: `the size becomes ${size}` };
  }
  if (typeof status === 'string') return { text: status };
  await keepPods(installation, admin, status, Math.min(size, wanted));
  const left = await retirePods(installation, admin, status);
  if (left) return left;
  if (emptied !== undefined) {
    const claim = installation.claims().get(emptied)?.metadata.name;
    const text = `the claim ${claim} is left of a node that was drained and removed, and cannot be used again: delete it, or set storage.deleteDrainedClaims=true`;
    return { text, needsOperator: !plan.deleteDrainedClaims };
  }
  return wanted < size ? shrink(installation, admin, status, wanted) : undefined;
}

/** The size with which all pods run that may have data. While the cluster does not answer, as after `kubectl scale`, the claims tell that. */
function neededSize(installation: Installation, status: ClusterStatus | string): number {
  if (typeof status === 'string') {
    const used = [...installation.claims()].filter(
      ([ordinal, claim]) =>
        claim.status?.phase !== 'Pending' &&
        (markOf(installation, ordinal) ?? 'draining') === 'draining',
    );
    return sizeWith(used.map(([ordinal]) => ordinal));
  }
  const held = holders(status);
  const staying = status.nodes.filter(({ name, drain }) => !drain || held.has(name));
  const numbers = staying.flatMap((node) => ordinalOf(hostOf(node), installation.plan.name) ?? []);
  // The node that is asked may have an old map.
  return sizeWith(numbers.filter((ordinal) => markOf(installation, ordinal) !== 'empty'));
}

/** Cancels what an earlier job has begun with the pods that stay. A drain that the operator has begun goes on. */
async function keepPods(
  installation: Installation,
  admin: AdminClient,
  status: ClusterStatus,
  size: number,
) {
  for (const ordinal of ordinals(0, size)) {
    const [node, found] = [installation.podName(ordinal), markOf(installation, ordinal)];
    if (found === undefined || found === 'empty') continue;
    if (nodesOfPod(status, node).length > 0)
      await command(
        admin,
        { kind: 'undrain-node', node },
        `${node} stays, and is no longer drained`,
      );
    await mark(installation, ordinal, null);
  }
}

async function shrink(
  installation: Installation,
  admin: AdminClient,
  status: ClusterStatus,
  to: number,
): Promise<Outcome> {
  const { size } = installation;
  const leaving = ordinals(to, size).map((ordinal) => installation.podName(ordinal));
  const held = holders(status);
  // A pod that has never joined takes nothing away.
  if (status.nodes.some((node) => leaving.includes(hostOf(node)))) {
    const staying = status.nodes.filter((node) => !leaving.includes(hostOf(node)) && !node.drain);
    const [hosts, needed] = [countHosts(staying), status.replicas ?? REPLICAS];
    if (hosts < needed) {
      const text = `the size is not lowered: ${needed} replicas need ${needed} pods, and ${hosts} would remain`;
      return { text, needsOperator: true };
    }
    const down = status.nodes.filter(({ name, state }) => state === 'down' && held.has(name));
    const names = down.map(({ name }) => name).join(', ');
    if (names)
      return { text: `the size is not lowered while a node with replicas is down: ${names}` };
  }
  // The drains begin together, so that no replica moves to a pod that leaves, too.
  const undrained = ordinals(to, size).filter((ordinal) =>
    nodesOfPod(status, installation.podName(ordinal)).some(({ drain }) => !drain),
  );
  for (const ordinal of undrained) {
    const node = installation.podName(ordinal);
    await mark(installation, ordinal, 'draining');
    await command(admin, { kind: 'drain-node', node }, `${node} is being drained`);
  }
  if (undrained.length > 0) return { text: 'the drains begin' };
  for (const { name, drain } of leaving.flatMap((pod) => nodesOfPod(status, pod))) {
    if (drain && held.has(name))
      return {
        text: `${name} has ${progressText(drain)}`,
        needsOperator: Boolean(drain.withoutRoom),
      };
  }
  // One pod stops at a time, since clients may try each of them in turn.
  await installation.change({ replicas: size - 1 });
  return { text: `${installation.podName(size - 1)} is empty, and stops` };
}

/** Removes the nodes of the pods beyond the size, all of which are drained. The controller removes no node that has a replica. */
async function retirePods(
  installation: Installation,
  admin: AdminClient,
  status: ClusterStatus,
): Promise<Outcome> {
  const { api, plan, pods, size } = installation;
  const hosts = status.nodes.flatMap((node) => ordinalOf(hostOf(node), plan.name) ?? []);
  const known = new Set([...hosts, ...pods.keys(), ...installation.claims().keys()]);
  for (const ordinal of [...known].filter((one) => one >= size)) {
    const [node, claim] = [installation.podName(ordinal), installation.claims().get(ordinal)];
    const nodes = nodesOfPod(status, node);
    // The pod of a dead machine stays until that machine is deleted.
    const isDown = nodes.length > 0 && nodes.every(({ state }) => state === 'down');
    if (pods.has(ordinal) && !isDown && markOf(installation, ordinal) !== 'empty')
      return { text: `${node} is stopping` };
    if (nodes.length > 0) {
      await mark(installation, ordinal, 'empty');
      const fate = plan.deleteDrainedClaims ? '' : `, and its claim data-${node} is kept`;
      await command(admin, { kind: 'remove-node', node }, `${node} is removed${fate}`);
      return { text: `${node} is leaving the cluster` };
    }
    const found = markOf(installation, ordinal);
    if (claim && found === 'empty' && plan.deleteDrainedClaims) {
      await api.delete('persistentvolumeclaims', claim);
      print(`the claim ${claim.metadata.name} is deleted, as storage.deleteDrainedClaims asks`);
    } else if (claim && found !== 'empty' && found !== 'unused') {
      await mark(installation, ordinal, 'unused');
      print(`${node} is no member, and its claim ${claim.metadata.name} is kept`);
    }
  }
  return undefined;
}

/** The nodes that have a replica, or are to get one. */
function holders({ groups }: ClusterStatus): ReadonlySet<string> {
  return new Set(groups.flatMap(({ lag }) => Object.keys(lag)));
}

function markOf(installation: Installation, ordinal: number): string | undefined {
  return annotationOf(installation.claims().get(ordinal), LEAVING);
}

async function mark(installation: Installation, ordinal: number, value: Mark | null) {
  const name = `data-${installation.podName(ordinal)}`;
  const metadata = { annotations: { [LEAVING]: value } };
  await ignoringStatus(404, installation.api.patch('persistentvolumeclaims', name, { metadata }));
}

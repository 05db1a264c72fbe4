// Takes the last pods out of a cluster. No pod stops before all that are to leave are empty. A pod stops before its nodes are removed,
// because a removed node exits at once, while the service still sends it requests.

import type { ClusterStatus } from '../../cluster/node/index.ts';
import { countHosts, hostOf, REPLICAS } from '../../state/controller/index.ts';
import { progressText } from '../progress.ts';
import { holders, nodesOfPod, order, statusOf } from './cluster.ts';
import type { Claim, Pods } from './pods.ts';
import { waitOut } from './waiting.ts';

/** How long an empty pod may take to stop. A node gives its requests seconds, and ends an exit that hangs after 30 s. */
const STOP_MS = 60_000;

export interface Resizing {
  readonly pods: Pods;
  readonly endpoint: string;
  /** The numbers of pods before and after. */
  readonly from: number;
  readonly to: number;
  /** How long all drains together may take, in milliseconds. */
  readonly timeout: number;
}

/** Rejects if the pods cannot leave now. `replicas` is the number that each group is about to get, if that changes. */
export async function checkShrink(resizing: Resizing, replicas: number | undefined): Promise<void> {
  const { pods, endpoint } = resizing;
  const status = await statusOf(endpoint);
  const held = holders(status);
  const down = status.nodes.filter(({ name, state }) => state === 'down' && held.has(name));
  if (down.length > 0) {
    const names = down.map(({ name }) => name).join(', ');
    throw new Error(`the size is not lowered while a node with replicas is down: ${names}`);
  }
  const leaving = leavers(resizing).map((ordinal) => pods.nameOf(ordinal));
  const staying = status.nodes.filter(
    (node) => node.state === 'up' && !leaving.includes(hostOf(node)),
  );
  const [hosts, needed] = [countHosts(staying), replicas ?? status.replicas ?? REPLICAS];
  // A pod that has never joined takes nothing away.
  const losesMembers = status.nodes.some((node) => leaving.includes(hostOf(node)));
  if (losesMembers && hosts < needed)
    throw new Error(
      `the size is not lowered: ${needed} replicas need ${needed} pods, and ${hosts} would remain`,
    );
}

export async function shrink(resizing: Resizing): Promise<void> {
  const { pods, endpoint, from, timeout } = resizing;
  const deadline = performance.now() + timeout;
  try {
    for (const ordinal of leavers(resizing)) await drain(resizing, ordinal, deadline);
  } catch (error) {
    throw new Error(
      `${(error as Error).message}. No pod has stopped, and the drain goes on. Repeat the upgrade to continue, or upgrade with size=${from} to cancel`,
    );
  }
  for (const ordinal of leavers(resizing)) {
    const pod = pods.nameOf(ordinal);
    const nodes = nodesOfPod(await statusOf(endpoint), pod);
    await pods.scale(ordinal);
    // The pod of a dead machine stays until that machine is deleted.
    const wasDown = nodes.length > 0 && nodes.every(({ state }) => state === 'down');
    const left = await waitOut(performance.now() + STOP_MS, async () =>
      wasDown || !(await pods.exists(ordinal)) ? undefined : `${pod} is stopping`,
    );
    if (left !== undefined)
      throw new Error(`${pod} is empty but does not stop: repeat the upgrade`);
    await retire(resizing, { ordinal, mark: undefined });
  }
}

/**
 * Finishes or cancels what an earlier job has left. If that fails, the marks stay for the next job, and the upgrade goes on, since it may be
 * the repair of the cluster.
 */
export async function tidyUp(resizing: Resizing, claims: readonly Claim[]): Promise<void> {
  const { pods, endpoint, from, to } = resizing;
  try {
    for (const claim of claims.filter(({ mark }) => mark !== undefined)) {
      const { ordinal, mark } = claim;
      const pod = pods.nameOf(ordinal);
      if (ordinal >= from && (ordinal >= to || mark === 'empty'))
        await retire({ ...resizing, timeout: 0 }, claim);
      else if (ordinal < to) {
        if (nodesOfPod(await statusOf(endpoint), pod).length > 0)
          await order(endpoint, { kind: 'undrain-node', node: pod });
        await pods.mark(ordinal, null);
        console.log(`${pod} stays, and is no longer drained`);
      }
    }
  } catch (error) {
    console.log(`an earlier change of the size stays unfinished: ${(error as Error).message}`);
  }
}

/** The last pod first. */
function leavers({ from, to }: Resizing): number[] {
  return Array.from({ length: from - to }, (_, i) => from - 1 - i);
}

async function drain({ pods, endpoint }: Resizing, ordinal: number, deadline: number) {
  const pod = pods.nameOf(ordinal);
  const nodes = nodesOfPod(await statusOf(endpoint), pod);
  if (nodes.length === 0) return;
  await pods.mark(ordinal, 'draining');
  await order(endpoint, { kind: 'drain-node', node: pod });
  const left = await waitOut(deadline, async () => leftOn(await statusOf(endpoint), pod));
  if (left !== undefined) throw new Error(`the time is up, and ${left}`);
  console.log(`${pod} is empty`);
}

/** Undefined if the pod has no replica and can get none. Throws if the others have no room. */
function leftOn(status: ClusterStatus, pod: string): string | undefined {
  const held = holders(status);
  for (const { name, drain: progress } of nodesOfPod(status, pod)) {
    // The node that is asked may not have the new map yet.
    if (!progress) return `${name} is not being drained`;
    if (!held.has(name)) continue;
    const text = `${name} has ${progressText(progress)}`;
    if (progress.withoutRoom) throw new Error(text);
    return text;
  }
  return undefined;
}

/**
 * Removes the nodes of a pod that has stopped, and deletes its claim, whose directory could never join again. The controller removes no node
 * that has a replica. Any other claim stays: a node that was forgotten may have the only copy of something.
 */
async function retire(resizing: Resizing, { ordinal, mark }: Claim): Promise<void> {
  const { pods, endpoint, timeout } = resizing;
  const pod = pods.nameOf(ordinal);
  const status = await statusOf(endpoint);
  if (nodesOfPod(status, pod).length > 0) {
    // The pod, or one of its processes, may have joined at the last moment.
    if (leftOn(status, pod) !== undefined)
      await drain(resizing, ordinal, performance.now() + timeout);
    await pods.mark(ordinal, 'empty');
    await order(endpoint, { kind: 'remove-node', node: pod });
  } else if (mark !== 'empty') {
    await pods.mark(ordinal, null);
    console.log(`${pod} was no member, and its claim ${pods.claimOf(ordinal)} is kept`);
    return;
  }
  await pods.deleteClaim(ordinal);
  console.log(`${pod} is removed, and its claim is deleted`);
}

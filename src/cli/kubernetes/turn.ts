import type { ClusterStatus } from '../../cluster/node/index.ts';
import { awaitedText, quorumsNeeding } from '../../cluster/node/portable.ts';
import { countHosts, REPLICAS } from '../../state/controller/index.ts';
import type { Asked } from '../endpoint.ts';
import { nodesOfPod, tryStatus } from './cluster.ts';
import { waitOut } from './waiting.ts';

/**
 * `flotilla kubernetes await-turn`: delays the stop of a pod while a group needs it for its majority. A StatefulSet whose pods start in
 * parallel goes on with an update although a pod with a lower number is down. The pod stops afterwards in any case.
 */
export async function awaitTurn(
  pod: string,
  { endpoint, timeout }: Asked & { readonly timeout: number },
): Promise<void> {
  const left = await waitOut(performance.now() + timeout, async () => {
    const status = await tryStatus(endpoint);
    // A node that does not work is of no use to its groups, and its stop may be the repair.
    return typeof status === 'string' ? undefined : reasonToStay(status, pod);
  });
  if (left !== undefined) throw new Error(`${left}, but the time is up`);
}

/** Undefined if the pod may stop, or if waiting is unlikely to help. */
export function reasonToStay(status: ClusterStatus, pod: string): string | undefined {
  // Probably all pods are being deleted.
  const running = status.nodes.filter(({ state }) => state !== 'down');
  if (2 * countHosts(running) <= countHosts(status.nodes)) return undefined;
  const own = nodesOfPod(status, pod).map(({ name }) => name);
  // A group of one or two replicas can never do without this one.
  const waiting = quorumsNeeding(status, own).filter(({ sets }) =>
    sets.some(({ length }) => length >= REPLICAS),
  );
  return waiting.length > 0 ? `groups need ${pod} until ${awaitedText(waiting, own)}` : undefined;
}

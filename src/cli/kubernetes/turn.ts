import { lookup } from 'node:dns/promises';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import { awaitedText, quorumsNeeding } from '../../cluster/node/portable.ts';
import { countHosts, hostOf, REPLICAS } from '../../state/controller/index.ts';
import type { ConnectionFlags } from '../client/connection-flags.ts';
import { Failure } from '../output/fail.ts';
import { pollUntilClear } from './waiting.ts';

/** No pod may be ready for a moment, and DNS servers remember a missing name for 30 s. */
const DESERTED_MS = 45_000;

interface TurnOptions extends ConnectionFlags {
  readonly timeout: number;
  readonly readyPods?: string;
}

/**
 * `flotilla kubernetes await-turn`: delays the stop of a pod while a group needs it for its majority. That ends if all pods are being deleted,
 * as by an uninstall. The pod stops afterwards in any case.
 */
export async function awaitTurn(pod: string, options: TurnOptions): Promise<void> {
  const { admin, timeout, readyPods } = options;
  let servedAt = performance.now();
  const left = await pollUntilClear(performance.now() + timeout, async () => {
    const status = await admin.tryStatus();
    // A node that does not work is of no use to its groups, and its stop may be the repair.
    const reason = typeof status === 'string' ? undefined : reasonToStay(status, pod);
    if (reason === undefined || readyPods === undefined) return reason;
    if (await mayExist(readyPods)) servedAt = performance.now();
    return performance.now() - servedAt < DESERTED_MS ? reason : undefined;
  });
  if (left !== undefined) throw new Failure(`${left}, but the time is up`);
}

function mayExist(host: string): Promise<boolean> {
  return lookup(host).then(Boolean, ({ code }: NodeJS.ErrnoException) => code !== 'ENOTFOUND');
}

/** The nodes of a pod: one for each of its processes. */
export function nodesOfPod({ nodes }: ClusterStatus, pod: string): ClusterStatus['nodes'] {
  return nodes.filter((node) => hostOf(node) === pod);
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

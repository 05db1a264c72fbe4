import { CONTROLLER_GROUP } from '../../../state/controller/index.ts';
import type { StateDigest } from '../../../state/store/index.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { NodeOptions } from '../options.ts';
import { quarantineState, readQuarantine } from '../records/quarantine.ts';
import type { Difference } from './state-comparison.ts';

/** Whether the difference is about the present state of a replica on this node. `said` are the digests that this node has of the group. */
export function isOwnDifference(
  { group, replica, index, digest }: Difference,
  said: readonly StateDigest[],
  replicas: Pick<Replicas, 'get'>,
): boolean {
  const isReported = said.some((own) => own.index === index && own.digest === digest);
  return isReported && replicas.get(group)?.id === replica;
}

/**
 * Stops the node because the state of one of its replicas differs from the majority (S3). The node hands over its groups first. At
 * the next start, the replica is emptied and rebuilt, and does not vote. Resolves with the error to exit with.
 */
export async function stopOnDivergence(
  { group, replica, index, digest, expected }: Difference,
  node: Pick<NodeOptions, 'identity' | 'monitor' | 'disk'>,
  stepAside: () => Promise<void>,
): Promise<Error> {
  const text =
    `replica ${replica} of group ${group} on node ${node.identity.name} differs from the majority ` +
    `at ${group === CONTROLLER_GROUP ? 'map' : 'entry'} ${index}: its state has the digest ${digest}, theirs ${expected}`;
  node.monitor.events.record('replica-differs', text, { fields: { groups: [group] } });
  await stepAside();
  await quarantineState(node.disk, await readQuarantine(node.disk), replica, text);
  return new Error(text);
}

import type { Peers } from '../../wire/index.ts';
import type { NodeOptions } from '../options.ts';
import type { ClusterDiscovery } from './cluster-discovery.ts';
import type { Members } from './members.ts';

/** Says what a node without a map waits for, and why the addresses that it was given do not help. */
export function waitingText(
  { initialCluster, join = [], peer }: Pick<NodeOptions, 'initialCluster' | 'join' | 'peer'>,
  { peers, members }: { readonly peers: Pick<Peers, 'missed'>; readonly members: Members },
): string {
  const { newcomer } = members.formation;
  const obstacle = newcomer?.obstacle;
  if (obstacle !== undefined) return `waits to be let in: ${obstacle}`;
  const missing = members.formation.waitingFor();
  const listed = initialCluster.filter(({ name }) => missing.includes(name));
  const addresses = [...new Set([...listed.map(({ address }) => address), ...join])].filter(
    (one) => one !== peer,
  );
  const causes = addresses.flatMap((address) => {
    const reason = peers.missed(address);
    return reason === undefined ? [] : `${address}: ${reason}`;
  });
  const what = awaitedText(missing, newcomer);
  const mistakes = members.mistakes().map(({ message }) => `. ${message}`);
  return `waits for ${what}${causes.length > 0 ? ` (${causes.join('; ')})` : ''}${mistakes.join('')}`;
}

function awaitedText(missing: readonly string[], newcomer: ClusterDiscovery | undefined): string {
  if (missing.length > 0) return `${missing.join(', ')} to form the cluster`;
  if (!newcomer) return 'a map from the controller';
  if (!newcomer.mayForm) return 'a running cluster to let it in, and forms none itself';
  if (newcomer.solitude !== undefined)
    return `a member of its cluster to call it, since ${newcomer.solitude}`;
  const silent = newcomer.silent.join(', ') || 'the other nodes';
  return `an answer from ${silent}, since it forms a cluster only if every node of --join is empty`;
}

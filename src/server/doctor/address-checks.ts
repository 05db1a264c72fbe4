import { isLoopbackOrUnspecified } from '../../base/addresses/index.ts';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import { hostOf } from '../../state/controller/index.ts';
import { type Finding, warning } from './finding.ts';

const LOOKUPS_NAMED = 3;

/** Finds API addresses that several hosts advertise, as they do if their configuration was copied. */
export function checkAddresses({ nodes }: ClusterStatus): readonly Finding[] {
  const hostsAt = new Map<string, Set<string>>();
  for (const node of nodes) {
    for (const address of [node.http, node.processHttp]) {
      // Clients get other addresses in place of those that every machine has.
      if (address === undefined || isLoopbackOrUnspecified(address)) continue;
      hostsAt.set(address, (hostsAt.get(address) ?? new Set<string>()).add(hostOf(node)));
    }
  }
  const shared = [...hostsAt].filter(([, hosts]) => hosts.size > 1);
  // The ports of their processes would repeat the finding.
  const firsts = new Map(
    shared.reverse().map(([address, hosts]) => [[...hosts].join(', '), address]),
  );
  return Array.from(firsts, ([hosts, address]) =>
    warning(
      `${hosts} give clients the same address, ${address}, so that these cannot choose between them`,
      'Give each its own --advertise-http. A load balancer belongs in the endpoint of the clients.',
    ),
  );
}

/** Names the lookups that are slow or fail. The connections that exist hide such a fault until a node restarts (F51). */
export function checkLookups({ nodes }: ClusterStatus): readonly Finding[] {
  return nodes.flatMap(({ name, lookups = [] }) => {
    if (lookups.length === 0) return [];
    const named = lookups.slice(0, LOOKUPS_NAMED).map(({ host, reason }) => `${host} ${reason}`);
    const rest = lookups.length - named.length;
    return warning(
      `on ${name}, the lookup of ${named.join(', that of ')}${rest > 0 ? `, and ${rest} more are in trouble` : ''}`,
      'Check its name servers and their records. It uses the last known addresses, which a restart forgets.',
    );
  });
}

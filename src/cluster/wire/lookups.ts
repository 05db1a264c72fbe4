import type { LookupTrouble, Network } from '../../base/ports/index.ts';

/** The lookups of these addresses that are in trouble, by host. It also keeps an address of each host known for when it is needed. */
export function watchLookups(
  network: Network,
  addresses: readonly string[],
): ReadonlyMap<string, LookupTrouble> {
  const troubles = addresses.flatMap((address) => network.watchName(address) ?? []);
  return new Map(troubles.map((trouble) => [trouble.host, trouble]));
}

/** For the operator. */
export function lookupText({ host, reason }: LookupTrouble): string {
  return `the lookup of ${host} ${reason}`;
}

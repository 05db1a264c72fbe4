import { lookup } from 'node:dns/promises';
import { isLoopback } from '../../base/addresses/index.ts';
import { splitAddress } from '../../platform/system/index.ts';
import type { ServerOptions } from './options.ts';

/**
 * Returns the loopback address that the listener for nodes is bound to, unless the options show that all nodes are meant to be on this
 * machine. Debian and Ubuntu resolve the name of the machine itself to 127.0.1.1.
 */
export async function boundLoopback({
  peer,
  initialCluster,
  join = [],
  advertised,
}: Pick<ServerOptions, 'peer' | 'initialCluster' | 'join' | 'advertised'>): Promise<
  string | undefined
> {
  const outer = advertised?.[peer];
  const addresses = [outer ?? peer, ...join, ...initialCluster.map(({ address }) => address)];
  if (addresses.every(isLoopback)) return undefined;
  // Behind an advertised address, a forwarder on this machine may well lead to a loopback address.
  if (outer !== undefined) return isLoopback(outer) ? outer : undefined;
  const { host, port } = splitAddress(peer);
  // The listener takes the first result, too.
  const found = await lookup(host).catch(() => undefined);
  const bound = found && `${found.family === 6 ? `[${found.address}]` : found.address}:${port}`;
  return bound && isLoopback(bound) ? bound : undefined;
}

/** Whether another spelling stands for the address `peer`, as `localhost` does for 127.0.0.1, or a short name for a fully qualified one. */
export function isSameAddress(peer: string, other: string): boolean {
  const [a, b] = [splitAddress(peer.toLowerCase()), splitAddress(other.toLowerCase())];
  const isShortFor = (short: string, long: string) => `${long}.`.startsWith(`${short}.`);
  const isSameHost = isShortFor(a.host, b.host) || isShortFor(b.host, a.host);
  const isLocalhost = [a.host, b.host].includes('localhost') && [peer, other].every(isLoopback);
  return a.port === b.port && (isSameHost || isLocalhost);
}

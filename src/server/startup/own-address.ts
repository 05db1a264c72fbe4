import { lookup } from 'node:dns/promises';
import { splitAddress } from '../../platform/system/index.ts';
import { isLoopback } from '../http/index.ts';
import type { ServerOptions } from './options.ts';

/**
 * Returns the loopback address that the listener for nodes is bound to, unless the options show that all nodes are meant to be on this
 * machine. Debian and Ubuntu resolve the name of the machine itself to 127.0.1.1.
 */
export async function boundLoopback({
  peer,
  initialCluster,
  join = [],
}: Pick<ServerOptions, 'peer' | 'initialCluster' | 'join'>): Promise<string | undefined> {
  const addresses = [peer, ...join, ...initialCluster.map(({ address }) => address)];
  if (addresses.every(isLoopback)) return undefined;
  const { host, port } = splitAddress(peer);
  // The listener takes the first result, too.
  const found = await lookup(host).catch(() => undefined);
  const bound = found && `${found.family === 6 ? `[${found.address}]` : found.address}:${port}`;
  return bound && isLoopback(bound) ? bound : undefined;
}

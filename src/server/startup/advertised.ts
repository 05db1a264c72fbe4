import { isUnspecified } from '../../base/addresses/index.ts';
import type { Network } from '../../base/ports/index.ts';
import { splitAddress } from '../../platform/system/index.ts';
import type { ServerOptions } from './options.ts';
import type { ServerTls } from './tls.ts';

type Advertising = Pick<ServerOptions, 'advertised'>;

/** The address at which others reach the listener on `address`. */
export function advertisedAddress({ advertised }: Advertising, address: string): string {
  return advertised?.[address] ?? address;
}

/**
 * A network for a node that knows only advertised addresses. It listens on the address behind its own. It also dials the other processes
 * of its host directly, since a router that translates addresses may not send packets back to where they came from.
 */
export function behindAdvertised(network: Network, { advertised }: Advertising): Network {
  if (advertised === undefined) return network;
  const behind = new Map(Object.entries(advertised).map(([local, outer]) => [outer, local]));
  return {
    listen: (address, accept) => network.listen(behind.get(address) ?? address, accept),
    connect: (address, handler) =>
      network.connect(dialAddress(behind.get(address)) ?? address, handler),
    resolve: (address, done) => network.resolve(address, done),
    watchName: (address) => network.watchName(dialAddress(behind.get(address)) ?? address),
  };
}

function dialAddress(listener: string | undefined): string | undefined {
  if (listener === undefined || !isUnspecified(listener)) return listener;
  return `127.0.0.1:${splitAddress(listener).port}`;
}

/** The node starts nevertheless, since its certificate can be replaced while it runs. */
export function warnOfUncertifiedHost(tls: ServerTls, options: ServerOptions): void {
  const address = options.advertised?.[options.http];
  if (address === undefined || options.processOf !== undefined) return;
  tls.expectApiHost(splitAddress(address).host);
}

import { isLoopback } from '../../base/addresses/index.ts';
import {
  advertisedAddress,
  type PeerRegion,
  type ServerOptions,
} from '../../server/startup/index.ts';

// Finds what a node would leave open to other machines. `flotilla start` refuses each of these without `--insecure` (A9).

export interface Exposure {
  /** What strangers could do. */
  readonly risk: string;
  /** What prevents it, as an instruction. */
  readonly remedy: string;
}

type Listeners = Pick<
  ServerOptions,
  'http' | 'httpAlso' | 'processHttp' | 'admin' | 'peer' | 'advertised' | 'auth' | 'tls' | 'peers'
>;

/** Further processes of a host listen on the same hosts as the first one, so that its addresses stand for all. */
export function exposuresOf(settings: Listeners): Exposure[] {
  const { auth, tls } = settings;
  const beyondLoopback = (flag: string, address: string | undefined) => {
    if (address === undefined) return [];
    // A listener on a loopback address is open, too, if a forwarder leads to it.
    const outer = isLoopback(address) ? advertisedAddress(settings, address) : address;
    return isLoopback(outer) ? [] : [`${outer} (${flag})`];
  };
  const unsigned = [
    ...beyondLoopback('--http', settings.http),
    ...beyondLoopback('--http-also', settings.httpAlso),
    ...beyondLoopback('--process-ports', settings.processHttp),
    ...beyondLoopback('--admin', settings.admin),
  ];
  const [peer] = beyondLoopback('--peer', settings.peer);
  const exposures: Exposure[] = [];
  if (!auth && unsigned.length > 0)
    exposures.push({
      risk: `everybody who reaches ${unsigned.join(' or ')} needs no key`,
      remedy: 'add --auth and --master-key',
    });
  if (peer && (!tls || (tls.mode ?? 'require') !== 'require'))
    exposures.push({
      risk: `everybody who reaches ${peer} can act as a node`,
      remedy: tls ? `remove --tls-mode ${tls.mode}` : 'add --tls-cert, --tls-key and --tls-ca',
    });
  return [...exposures, ...exposuresOfRegions(settings.peers ?? [])];
}

export function exposuresOfRegions(peers: readonly PeerRegion[]): Exposure[] {
  const isPlain = ({ protocol, hostname }: URL) => protocol === 'http:' && !isLoopback(hostname);
  return peers
    .filter(({ endpoints }) => endpoints.some((endpoint) => isPlain(new URL(endpoint))))
    .map(({ region }) => ({
      risk: `items travel to the region ${region} unencrypted`,
      remedy: 'give it https endpoints in the file of --peers',
    }));
}

/** The refusal in one line, or undefined if nothing is exposed. */
export function refusalOf(exposures: readonly Exposure[]): string | undefined {
  if (exposures.length === 0) return undefined;
  const each = exposures.map(({ risk, remedy }) => `${risk}: ${remedy}`).join('; ');
  return `${each} (docs/security.md). On a network that you trust, add --insecure instead`;
}

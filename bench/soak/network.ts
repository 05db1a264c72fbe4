import { once } from 'node:events';
import type { Namespaces } from '../../test/process/namespaces.ts';
import { EXIT } from '../harness/exit-codes.ts';
import { atEnd, launch, mayEnd, onFirstSignal, refuse } from '../harness/processes.ts';

/** Has the `Network` as JSON, for the process that runs inside it. */
const NETWORK = 'FLOTILLA_SOAK_NETWORK';

/** A network namespace. */
export interface Site {
  readonly address: string;
  /** The command prefix that runs a program in its network namespace. */
  readonly program: readonly string[];
}

export interface Network {
  /** The switch, where the clients are. */
  readonly hub: Site;
  readonly sites: readonly Site[];
}

/** Makes namespaces, and runs this command again at their switch. Only that second process returns, and the first one exits with it. */
export async function enterNetwork(
  hosts: number,
  prepare?: (namespaces: Namespaces) => void,
): Promise<Network> {
  const given = process.env[NETWORK];
  if (given !== undefined) return JSON.parse(given) as Network;
  const { hasNamespaces, Namespaces } = await import('../../test/process/namespaces.ts');
  if (!hasNamespaces) refuse('network namespaces need root, and ip of iproute2');
  const namespaces = new Namespaces(hosts);
  atEnd(() => namespaces.destroy());
  prepare?.(namespaces);
  const siteOf = (host: number) => ({
    address: namespaces.address(host),
    program: namespaces.program(host),
  });
  const network: Network = {
    hub: siteOf(0),
    sites: Array.from({ length: hosts }, (_, i) => siteOf(i + 1)),
  };
  // `ip netns exec` would hide the control groups.
  const args = [
    `--net=/run/netns/${network.hub.program.at(-1)}`,
    process.execPath,
    ...process.execArgv,
    ...process.argv.slice(1),
  ];
  const child = launch('the run', 'nsenter', args, { [NETWORK]: JSON.stringify(network) });
  mayEnd(child);
  // It has to end its own children.
  onFirstSignal(() => child.kill());
  child.stdout?.pipe(process.stdout);
  child.stderr?.pipe(process.stderr);
  const [code] = await once(child, 'close');
  process.exit(code ?? EXIT.failed);
}

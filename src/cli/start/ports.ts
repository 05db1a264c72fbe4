import { isUnspecified } from '../../base/addresses/index.ts';
import { splitAddress } from '../../platform/system/index.ts';
import type { ServerOptions } from '../../server/startup/index.ts';

// The ports of a host and its processes. All functions are pure.

const PORT_MAX = 65_535;

type Addresses = Pick<ServerOptions, 'http' | 'peer' | 'processHttp' | 'admin' | 'advertised'>;

export function withPort(address: string, port: number): string {
  return `${address.slice(0, address.lastIndexOf(':'))}:${port}`;
}

/** An address for each process of a host: the given one, and those with the ports that follow it, as far as there are ports. */
export function addressesFrom(first: string, count: number): string[] {
  const { port } = splitAddress(first);
  const length = Math.min(count, PORT_MAX - port + 1);
  return Array.from({ length }, (_, i) => (i === 0 ? first : withPort(first, port + i)));
}

/** All addresses on which a host with this number of processes listens. */
export function listeningAddresses(addresses: Addresses, count: number): string[] {
  return listenersOf(addresses, count).flatMap(addressesIn);
}

/** Extends the advertised addresses of the first process to all processes. */
export function advertisedForAll(
  { peer, processHttp, advertised }: Addresses,
  count: number,
): Addresses['advertised'] {
  if (advertised === undefined) return undefined;
  const entries = Object.entries(advertised).flatMap(([local, outer]) => {
    const length = local === peer || local === processHttp ? count : 1;
    const outers = addressesFrom(outer, length);
    return addressesFrom(local, length).map((address, i) => [address, outers[i]]);
  });
  return Object.fromEntries(entries);
}

/** Returns why this number of processes cannot have their ports. Conflicts with other programs show only when the host listens. */
export function portObstacle(addresses: Addresses, count: number): string | undefined {
  const { http, peer, processHttp, advertised = {} } = addresses;
  const outer = [
    { flag: '--advertise-http', first: advertised[http], count: 1 },
    { flag: '--advertise-peer', first: advertised[peer], count },
    { flag: '--advertise-process-ports', first: processHttp && advertised[processHttp], count },
  ];
  const local = listenersOf(addresses, count);
  const short = [...local, ...outer].find(
    (range) => range.first && addressesIn(range).length < range.count,
  );
  if (short)
    return `${count} processes need ${count} ports from that of ${short.flag} on, and the last port is ${PORT_MAX}`;
  return (
    overlapIn(local, ['--process-ports']) ??
    overlapIn(outer, ['--advertise-process-ports', '--advertise-peer'])
  );
}

/** Consecutive ports that an option takes. `first` is undefined if the option is not given. */
interface Range {
  readonly flag: string;
  readonly first: string | undefined;
  readonly count: number;
}

function listenersOf({ http, peer, processHttp, admin }: Addresses, count: number): Range[] {
  return [
    { flag: '--http', first: http, count: 1 },
    { flag: '--peer', first: peer, count },
    { flag: '--process-ports', first: processHttp, count },
    { flag: '--admin', first: admin, count: 1 },
  ];
}

function addressesIn({ first, count }: Range): string[] {
  return first === undefined ? [] : addressesFrom(first, count);
}

/** Says where the range of one of these flags meets another range. */
function overlapIn(ranges: readonly Range[], flags: readonly string[]): string | undefined {
  for (const range of ranges.filter(({ flag }) => flags.includes(flag))) {
    for (const [i, address] of addressesIn(range).entries()) {
      const isTaker = (other: Range) =>
        other !== range && addressesIn(other).some((one) => collide(one, address));
      const other = ranges.find(isTaker);
      if (!other) continue;
      return `${range.flag} gives process ${i + 1} the port ${splitAddress(address).port}, which ${other.flag} takes, too: leave a port for each process`;
    }
  }
  return undefined;
}

function collide(one: string, other: string): boolean {
  const [a, b] = [splitAddress(one), splitAddress(other)];
  return a.port === b.port && (a.host === b.host || isUnspecified(one) || isUnspecified(other));
}

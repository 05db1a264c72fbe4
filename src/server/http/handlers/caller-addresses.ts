import { BlockList, isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import {
  connectableHost,
  hostIn,
  isLoopback,
  isUnspecified,
  portIn,
} from '../../../base/addresses/index.ts';
import { hostOf, type NodeRecord } from '../../../state/controller/index.ts';
import type { HttpRequest } from '../request.ts';

const HOST_HEADER = /^([\w.-]+|\[[\da-f:.]+\])(?::(\d{1,5}))?$/;

/**
 * The addresses at which one caller reaches the API of the nodes. The map has the address that a node advertises, and otherwise the one on
 * which it listens. An unspecified address is of no use to anybody, and a loopback address only to callers on that machine.
 */
export class CallerAddresses {
  /** The `host:port` by which the caller has reached this node, from the header Host. */
  readonly asked: string | undefined;
  readonly #request: HttpRequest;
  readonly #own: NodeRecord;
  readonly #isFromHere: boolean;
  readonly #isLocal: boolean;
  /** Whether the caller has asked at a port that the map has for this node. Then the ports of its neighbours are probably right, too. */
  readonly #knowsPorts: boolean;

  constructor(request: HttpRequest, own: NodeRecord) {
    const asked = askedAddress(request);
    const { address: from } = request.source;
    this.asked = asked;
    this.#request = request;
    this.#own = own;
    // The callers of a proxy on this machine come from a loopback address, and those of a published port may ask for one.
    this.#isFromHere = isLoopback(from);
    this.#isLocal = this.#isFromHere && (asked === undefined || isLoopback(asked));
    this.#knowsPorts = [own.http, own.processHttp].some(
      (address) => address && asked && portIn(address) === portIn(asked),
    );
  }

  /** The address for the port `api` of a member. Undefined if none is known that this caller could reach. */
  addressOf(api: string, member: NodeRecord): string | undefined {
    const { asked } = this;
    const isOnAll = isUnspecified(api);
    // A node that listens on every interface is also reached at the host by which its peers know it.
    const address = isOnAll ? `${hostIn(member.peer)}:${portIn(api)}` : api;
    if (this.#isLocal || !isLoopback(address)) return address;
    if (asked === undefined) return undefined;
    // A caller on this machine may have another name for its loopback address.
    if (this.#knowsPorts && (isOnAll || this.#isFromHere)) return `${hostIn(asked)}:${portIn(api)}`;
    if (this.#knowsPorts && isLoopback(asked)) return address;
    return api === member.http && hostOf(member) === hostOf(this.#own) ? asked : undefined;
  }

  /**
   * The host of an address from {@link of}, without brackets. If that is only the name which the caller has used, this machine's IP address
   * in the caller's network replaces it, since ScyllaDB's client for Python drops a list with a name. A certificate may need the name.
   */
  bareHostOf(address: string): string {
    const host = hostIn(address).replace(/^\[|\]$/g, '');
    const { http, peer } = this.#own;
    const { source } = this.#request;
    const isBorrowed = !this.#isLocal && isUnspecified(http) && isLoopback(peer);
    const isReplaced = isBorrowed && address === this.asked && this.#knowsPorts && !source.isSecure;
    return (isReplaced && isIP(host) === 0 && ownAddressBeside(source.address)) || host;
  }
}

function askedAddress(request: HttpRequest): string | undefined {
  const [, host, port] = HOST_HEADER.exec(request.header('host')?.toLowerCase() ?? '') ?? [];
  if (host === undefined) return undefined;
  return `${connectableHost(host)}:${port ?? (request.source.isSecure ? 443 : 80)}`;
}

/** The address of this machine's interface whose subnet has the other address. */
function ownAddressBeside(other: string): string | undefined {
  const family = isIP(other) === 6 ? 'ipv6' : 'ipv4';
  for (const { address, cidr, internal, scopeid, family: own } of interfaces()) {
    if (internal || scopeid || cidr === null || own.toLowerCase() !== family) continue;
    const subnet = new BlockList();
    subnet.addSubnet(address, Number(cidr.split('/')[1]), family);
    if (subnet.check(other, family)) return address;
  }
  return undefined;
}

/** A sandbox may forbid the system call. */
function interfaces() {
  try {
    return Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  } catch {
    return [];
  }
}

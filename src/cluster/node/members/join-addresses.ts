import type { Hello, Peers } from '../../wire/index.ts';
import type { NodeOptions } from '../options.ts';

/**
 * The addresses that an empty node must ask before it forms a cluster (C7). A name in `--join` may stand for several hosts, of which a
 * connection reaches only one. Such a name counts as all its addresses.
 */
export class JoinAddresses {
  readonly #node: Pick<NodeOptions, 'network' | 'join'>;
  readonly #peers: Pick<Peers, 'called'>;
  /** For each entry of `--join` that has been looked up: lists of addresses, of which any one covers all its hosts. */
  readonly #covers = new Map<string, readonly (readonly string[])[]>();
  readonly #pending = new Set<string>();

  constructor(node: Pick<NodeOptions, 'network' | 'join'>, peers: Pick<Peers, 'called'>) {
    this.#node = node;
    this.#peers = peers;
  }

  /** Whether every name has been looked up. */
  get areKnown(): boolean {
    return (this.#node.join ?? []).every((name) => this.#covers.has(name));
  }

  /** Must be called regularly, since a name may get other addresses. */
  lookUp(): void {
    for (const name of this.#node.join ?? []) {
      if (this.#pending.has(name)) continue;
      this.#pending.add(name);
      this.#node.network.resolve(name, (addresses) => {
        this.#pending.delete(name);
        if (addresses.length > 0) this.#covers.set(name, coveringAddressLists(name, addresses));
      });
    }
  }

  /** For each address that matters, the hello of the process there, or undefined if none is connected. */
  answers(): ReadonlyMap<string, Hello | 'self' | undefined> {
    const entries = (this.#node.join ?? []).flatMap((name) => {
      const covers = (this.#covers.get(name) ?? [[name]]).map((one) => [
        ...this.#peers.called(one),
      ]);
      const isCovered = covers.some((cover) => cover.every(([, hello]) => hello));
      return covers.flat().filter(([, hello]) => hello ?? !isCovered);
    });
    return new Map(entries);
  }
}

/** A host may have an address in IPv4 and in IPv6, and listen on only one. The family with the most addresses tells the number of hosts. */
function coveringAddressLists(
  name: string,
  addresses: readonly string[],
): readonly (readonly string[])[] {
  const families = [...Map.groupBy(new Set(addresses), (one) => one.startsWith('[')).values()];
  const hosts = Math.max(...families.map(({ length }) => length));
  return hosts === 1 ? [[name]] : families.filter(({ length }) => length === hosts);
}

import { hostIn } from '../../base/addresses/index.ts';

export interface PeerAddress {
  readonly name: string;
  /** `host:port` of the node's listener for other nodes. */
  readonly address: string;
}

/** The largest number of reported addresses that are kept. Any process that connects can report one. */
const REPORTED_MAX = 1_000;

/**
 * Knows the addresses at which the other nodes may be reached (F16). The map can be out of date: after all nodes have new addresses, or
 * two have swapped theirs, no map says so until the nodes have found each other. There are therefore up to three addresses to try for
 * each node: the one that the node reported itself, the one in the map, and the one that this node was started with.
 */
export class AddressBook {
  readonly #given: ReadonlyMap<string, string>;
  readonly #mapped = new Map<string, string>();
  readonly #said = new Map<string, string>();
  #hosts: readonly string[] | undefined;

  constructor(given: readonly PeerAddress[]) {
    this.#given = new Map(given.map(({ name, address }) => [name, address]));
  }

  /** The names of all nodes in the map. */
  get names(): readonly string[] {
    return [...this.#mapped.keys()];
  }

  /** One address on each host of the nodes in the map. */
  get hosts(): readonly string[] {
    if (!this.#hosts) {
      const places = this.names.flatMap((name) => this.placeOf(name) ?? []);
      this.#hosts = [...new Map(places.map((place) => [hostIn(place), place])).values()];
    }
    return this.#hosts;
  }

  get size(): number {
    return this.#mapped.size;
  }

  /** Records an address from the map. Returns true if it has changed. */
  map({ name, address }: PeerAddress): boolean {
    const before = this.#mapped.get(name);
    if (before === address) return false;
    this.#mapped.set(name, address);
    this.#hosts = undefined;
    // A changed address is newer than the one that the node reported. The first map is not: a joining node meets others before it has one.
    if (before !== undefined) this.#said.delete(name);
    return true;
  }

  remove(name: string): void {
    this.#hosts = undefined;
    this.#mapped.delete(name);
    this.#said.delete(name);
  }

  /** Records the address that a node reported itself. */
  say(name: string, address: string): void {
    this.#hosts = undefined;
    this.#said.delete(name);
    this.#said.set(name, address);
    for (const oldest of this.#said.keys()) {
      if (this.#said.size <= REPORTED_MAX) return;
      this.#said.delete(oldest);
    }
  }

  /** The address to dial after `failures` failed attempts; undefined if the node is not in the map. */
  placeOf(name: string, failures = 0): string | undefined {
    const mapped = this.#mapped.get(name);
    if (mapped === undefined) return undefined;
    const places = [this.#said.get(name) ?? mapped, mapped, this.#given.get(name) ?? mapped];
    const different = [...new Set(places)];
    return different[failures % different.length];
  }
}

import type { Hello } from './hello.ts';

/** At most this many addresses are called at a time. One answer is enough, since every node has the map. */
const CALLS_MAX = 12;

/** The addresses to call in a round. In a long list, each round continues where the last one has ended. */
export function callsOfRound(addresses: readonly string[], round: number): readonly string[] {
  if (addresses.length <= CALLS_MAX) return addresses;
  const first = (round * CALLS_MAX) % addresses.length;
  return [...addresses.slice(first), ...addresses.slice(0, first)].slice(0, CALLS_MAX);
}

/**
 * Knows who answers at the addresses that were given without names. They may be spelled differently from the addresses that the nodes
 * report, and one of them may be that of this node.
 */
export class Calls {
  readonly #addresses: readonly string[];
  readonly #answered = new Map<string, string>();
  #rounds = 0;

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  onAnswer(address: string, { name }: Hello): void {
    this.#answered.set(address, name);
  }

  /** The next addresses behind which there may be a node that is not connected. */
  unreached(self: Hello, connected: readonly Hello[]): readonly string[] {
    const known = [self, ...connected];
    // A host name may stand for several nodes, so a node that is alone keeps trying one that has led to itself.
    const names = new Set(connected.length > 0 ? known.map(({ name }) => name) : []);
    const places = new Set(known.map(({ peer }) => peer));
    const unreached = this.#addresses.filter((address) => {
      const name = this.#answered.get(address);
      return !places.has(address) && (name === undefined || !names.has(name));
    });
    return callsOfRound(unreached, this.#rounds++);
  }
}

export function isSameProcess(one: Hello, other: Hello | undefined): boolean {
  return one.incarnation === other?.incarnation && one.run === other.run;
}

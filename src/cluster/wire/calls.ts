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
  readonly #answered = new Map<string, Pick<Hello, 'name' | 'run'>>();
  #rounds = 0;

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  onAnswer(address: string, { name, run }: Hello): void {
    this.#answered.set(address, { name, ...(run !== undefined && { run }) });
  }

  /** For each address, the one of these processes that is known to be there. */
  found(
    addresses: readonly string[],
    processes: readonly Hello[],
  ): ReadonlyMap<string, Hello | undefined> {
    const byName = new Map(processes.map((one) => [one.name, one]));
    const byPlace = new Map(processes.map((one) => [one.peer, one]));
    const behind = (address: string) => {
      const answer = this.#answered.get(address);
      const named = answer && byName.get(answer.name);
      return byPlace.get(address) ?? (named?.run === answer?.run ? named : undefined);
    };
    return new Map(addresses.map((address) => [address, behind(address)]));
  }

  /** The next addresses behind which there may be a node that is not connected. */
  unreached(self: Hello, connected: readonly Hello[]): readonly string[] {
    const known = [self, ...connected];
    // A host name may stand for several nodes, so a node that is alone keeps trying one that has led to itself.
    const names = new Set(connected.length > 0 ? known.map(({ name }) => name) : []);
    const places = new Set(known.map(({ peer }) => peer));
    const unreached = this.#addresses.filter((address) => {
      const name = this.#answered.get(address)?.name;
      return !places.has(address) && (name === undefined || !names.has(name));
    });
    return callsOfRound(unreached, this.#rounds++);
  }
}

export function isSameProcess(one: Hello, other: Hello | undefined): boolean {
  return one.incarnation === other?.incarnation && one.run === other.run;
}

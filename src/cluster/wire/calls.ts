import type { Hello } from './hello.ts';

/**
 * Knows who answers at the addresses that were given without names. They may be spelled differently from the addresses that the nodes
 * report, and one of them may be that of this node.
 */
export class Calls {
  readonly #addresses: readonly string[];
  readonly #answered = new Map<string, string>();

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  onAnswer(address: string, { name }: Hello): void {
    this.#answered.set(address, name);
  }

  /** The addresses behind which there may be a node that is not connected. */
  unreached(self: Hello, connected: readonly Hello[]): readonly string[] {
    const known = [self, ...connected];
    // A host name may stand for several nodes, so a node that is alone keeps trying one that has led to itself.
    const names = new Set(connected.length > 0 ? known.map(({ name }) => name) : []);
    const places = new Set(known.map(({ peer }) => peer));
    return this.#addresses.filter((address) => {
      const name = this.#answered.get(address);
      return !places.has(address) && (name === undefined || !names.has(name));
    });
  }
}

export function isSameProcess(one: Hello, other: Hello | undefined): boolean {
  return one.incarnation === other?.incarnation && one.run === other.run;
}

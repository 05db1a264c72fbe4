const SIGNERS_MAX = 2_048;

interface NamedEntry {
  readonly name: string;
}

/** A bounded map for long names. It compares a name with the latest one of its connection first, which is faster than hashing it. */
export class SignerCache<Signer extends NamedEntry> {
  readonly #signers = new Map<string, Signer>();
  #latest = new WeakMap<object, Signer>();

  get(name: string, connection: object = this): Signer | undefined {
    const latest = this.#latest.get(connection);
    if (latest !== undefined && latest.name === name) return latest;
    const signer = this.#signers.get(name);
    if (signer) this.#latest.set(connection, signer);
    return signer;
  }

  add(signer: Signer): void {
    if (this.#signers.size === SIGNERS_MAX) this.clear();
    this.#signers.set(signer.name, signer);
  }

  clear(): void {
    this.#signers.clear();
    this.#latest = new WeakMap();
  }
}

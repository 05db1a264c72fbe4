/** Collects the settings that have no effect, and the tables or resources that have them. */
export class Ignored {
  readonly #owners = new Map<string, Set<string>>();

  add(what: string, owner: string): void {
    this.#owners.set(what, (this.#owners.get(what) ?? new Set<string>()).add(owner));
  }

  has(what: string, owner: string): boolean {
    return this.#owners.get(what)?.has(owner) ?? false;
  }

  /** One text for each kind of setting. */
  list(): string[] {
    return [...this.#owners].map(([what, owners]) => `${what} (${[...owners].join(', ')})`);
  }
}

import type { Config, ReplicaId, Term } from '../../raft/index.ts';

/** The votes that were granted, by term and candidate. */
export class Ballots {
  readonly #voters = new Map<Term, Map<ReplicaId, Set<ReplicaId>>>();

  grant(term: Term, candidate: ReplicaId, voter: ReplicaId): void {
    const candidates = this.#voters.getOrInsert(term, new Map<ReplicaId, Set<ReplicaId>>());
    candidates.getOrInsert(candidate, new Set()).add(voter);
  }

  /**
   * Returns a text that says which majority a candidate lacks, or undefined if it lacks none. In a joint configuration, it needs a
   * majority of each half (R7).
   */
  lacks({ incoming, outgoing }: Config, term: Term, candidate: ReplicaId): string | undefined {
    const granted = new Set(this.#voters.get(term)?.get(candidate)).add(candidate);
    for (const voters of [incoming, outgoing]) {
      const count = voters.filter(({ id }) => granted.has(id)).length;
      if (voters.length === 0 || 2 * count > voters.length) continue;
      return `${[...granted]} of ${voters.map(({ id }) => id)}`;
    }
    return undefined;
  }
}

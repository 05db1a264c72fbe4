/**
 * The state of a log that is getting rid of all files which it had at one moment (L7). Trimmed entries stay in their segment, and in the
 * spare one that is made of it. The log therefore passes through its spare segments, and deletes old ones instead of reusing them.
 */
export class Erasure {
  /**
   * The first generation whose file is new and gets only later entries. Undefined until no segment is being changed, since one that is being
   * reused has no generation yet.
   */
  firstClean: number | undefined;

  /** Whether the log has to continue in the next segment, although this one is not full. */
  leaves(generation: number): boolean {
    return this.firstClean !== undefined && generation < this.firstClean;
  }

  /** Whether a segment and all later ones have nothing from before. */
  isClean(generation: number): boolean {
    return this.firstClean !== undefined && generation >= this.firstClean;
  }
}

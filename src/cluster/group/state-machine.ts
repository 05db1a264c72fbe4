import type { Reader, WantedRange, Write } from '../../storage/engine/index.ts';

/** The state after the entry `appliedIndex` was applied. */
export type AppliedState = Reader & { readonly appliedIndex: number };

/** The changes and the result of one entry. `result` is sent to the client that proposed the entry. */
export interface Applied {
  readonly writes: readonly Write[];
  readonly result: Uint8Array;
}

/**
 * The replicated state machine of a group. store/ implements it for data, and controller/ for the map.
 *
 * It must be deterministic: the same entries in the same order give the same writes and results on every replica. It may keep data
 * in memory besides `state` if this data follows from the entries alone. `cacheWrites` puts this data into the state at each flush
 * and snapshot, so that `restore` finds it again.
 */
export interface StateMachine {
  /** Forgets everything and reads the state again, after a start or the installation of a snapshot. */
  restore(state: AppliedState): void;
  /** The keys that a command will probably read, whatever comes before it, so that they can be fetched from the disk (E12). Never throws. */
  keysOf?(data: Uint8Array): readonly Uint8Array[];
  /** The key ranges that the next command will probably read. */
  rangesOf?(data: Uint8Array): readonly WantedRange[];
  /**
   * Does one slice of the reads that the next command needs, if they may be too long for one turn (E9). It is called until it returns false,
   * and has no influence on what `apply` returns.
   */
  prepare?(data: Uint8Array, state: Reader & { readonly deletedKeys: number }): boolean;
  /**
   * Executes one command on the state after the previous entry. It takes effect completely or not at all: a refusal is a result
   * without writes (S5). `onTable` is called with each table before the command works on it, for diagnostics.
   */
  apply(data: Uint8Array, state: AppliedState, onTable?: (table: number) => void): Applied;
  cacheWrites(state: Reader): readonly Write[];
}

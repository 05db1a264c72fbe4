import type { WorldKind } from './worlds.ts';

/** A known mistake, as a change of one place in the source. */
export interface Mutant {
  readonly name: string;
  /** The promise that it breaks. */
  readonly rule: string;
  readonly file: string;
  /** Stands there exactly once. */
  readonly from: string;
  readonly to: string;
  /** The number of nodes in the worlds that test this mutant. The default is three. */
  readonly nodes?: number;
  /** The kind of these worlds. The default depends on the list that has the mutant. */
  readonly worlds?: WorldKind;
  /** A test that is run instead of random worlds, by a part of its name. */
  readonly test?: { readonly file: string; readonly name: string };
}

/** The layers, lowest first. Each may import those that it names. */
export const LAYERS: Readonly<
  Record<string, { readonly imports: readonly string[]; readonly isPortable: boolean }>
>;
/** The faults of one file: `path` is relative to the repository, with `/`. */
export function faultsOf(path: string, text: string): string[];
/** The faults of all files in src/ and console/src/ of a repository. */
export function check(root: string): string[];
/** A fault for each circle of imports, between files or between modules. `texts` has each file's text by its path. */
export function circlesOf(texts: ReadonlyMap<string, string>): string[];

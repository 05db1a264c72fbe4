// The part of this folder that loads nothing else, so that the command line starts quickly. The contract is that of index.ts.

/** What a table has besides its items, and a migration gives up only if the user says so. */
export const SAFEGUARDS = [
  'policy',
  'recovery',
  'tags',
  'indexes',
  'encryption',
  'replicas',
] as const;

export type Safeguard = (typeof SAFEGUARDS)[number];

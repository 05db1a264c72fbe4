import type { Members } from '../formats/index.ts';

/** One change of a table, which is one call of the API. */
export interface Step {
  /** What it does, in the imperative. No two steps of a plan have the same text. */
  readonly text: string;
  /** Undefined: the step only waits for work that the cluster has begun. */
  readonly call?: readonly [operation: string, input: Members];
  /** Set if the step deletes something. `name` is what the user must give to allow that. */
  readonly loss?: { readonly name: string; readonly what: string } | undefined;
  /** The value of `--without` that leaves the step out. */
  readonly setting?: string;
  /** Further members of its call in FlotillaCheckTable. */
  readonly facts?: Members;
  /** Set if it only writes the table's record, before or after the changes. Of these steps, only an adoption is shown. */
  readonly role?: 'adopt' | 'begin' | 'end';
}

export function isShown({ role }: Step): boolean {
  return role === undefined || role === 'adopt';
}

/** A step that calls UpdateTable. */
export function update(table: Members, text: string, input: Members, more?: Partial<Step>): Step {
  return { text, call: ['UpdateTable', { TableName: table['TableName'], ...input }], ...more };
}

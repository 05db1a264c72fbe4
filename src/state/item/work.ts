/**
 * Evaluation counts its work in steps, which depend only on the expression and the item. A step takes up to about 4 ns.
 *
 * The counts decide whether a write is refused, so they are rules of the state machine (V3). Different counts need a new level.
 */
export interface Meter {
  steps: number;
}

/** A condition or filter may take this many steps on one item. */
export const ITEM_STEPS_MAX = 10_000_000;

/** A page ends with the item that takes its work to this many steps. */
export const PAGE_STEPS_MAX = 32 * 1024 * 1024;

export const STEPS = {
  /** A comparison, function or logical operator, and each operand. */
  term: 4,
  /** A step of a document path, or an entry of a map that is compared. */
  lookup: 12,
  /** An element of a list or a member of a set that is compared. */
  element: 4,
  /** An element of a list that is indexed for repeated searches. */
  indexed: 16,
  /** A character or byte in which one short value is searched. */
  searched: 2,
  /** A character or byte of a search for a long value or for many values, and of these values. */
  matched: 8,
  /** A byte of the JSON of an item that is read only to find the attributes of an index entry. */
  fetched: 8,
  /** A byte of the JSON of an item that an update in a transaction makes. */
  encoded: 4,
} as const;

/** The steps to compare strings of this length, which the JavaScript engine does in blocks. */
export function textSteps(length: number): number {
  return length >> 4;
}

/** The steps to compare binaries of this length. */
export function byteSteps(length: number): number {
  return length >> 1;
}

/** The message of the ValidationException for an expression that exceeds {@link ITEM_STEPS_MAX}. */
export function tooMuchWork(expression: 'condition' | 'filter'): string {
  return (
    `The ${expression} is too expensive to evaluate: it takes more than ${ITEM_STEPS_MAX} steps on one item. ` +
    'Compare or search fewer large values (see docs/compatibility.md)'
  );
}

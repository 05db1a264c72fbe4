/** An item, or its tombstone if there is no value. Values stand for the JSON. */
export interface Version {
  readonly stamp: number;
  readonly value: number | undefined;
  /** The stamp by which the version is delivered, copied and collected. Only that of an expiry is above `stamp`. */
  readonly date: number;
  /** The stamp of the item that has expired. Only the checks read it. */
  readonly expired?: number;
  /** When the item is due, if it has expired by a clock. */
  readonly due?: number | undefined;
  /** The item that is still served, since its expiry has arrived early. */
  readonly served?: Version | undefined;
}

export interface Change extends Version {
  readonly key: number;
}

/** The higher stamp wins, then a deletion, then the greater value. Every version beats none. */
export function compareVersions(a: Version | undefined, b: Version | undefined): number {
  if (!a || !b) return Number(a !== undefined) - Number(b !== undefined);
  const rank = ({ value }: Version) => value ?? Number.MAX_SAFE_INTEGER;
  return a.stamp - b.stamp || rank(a) - rank(b);
}

/** Stands for a stamp that is not known yet. It is below that of items which are older than their table's first replica. */
export const NONE = -1;

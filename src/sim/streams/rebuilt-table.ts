import type { Image, StreamRecord } from './follower.ts';

const ABSENT = 'no item';

/** The history of one item in a stream. Values are canonical texts. */
interface History {
  /** The old image of the first record, and the new image of each. */
  readonly values: string[];
  sequenceNumber: string;
}

/** A table that is rebuilt from a stream with both images, and compared with the real one (Y1, Y2, Y4). */
export class RebuiltTable {
  readonly #histories = new Map<string, History>();
  readonly #events = new Set<string>();
  readonly #keyNames: readonly string[];
  readonly #faults: string[] = [];
  readonly #scans: ReadonlyMap<string, string>[] = [];

  constructor(keyNames: readonly string[]) {
    this.#keyNames = keyNames;
  }

  get records(): number {
    return this.#events.size;
  }

  get scans(): number {
    return this.#scans.length;
  }

  /** The faults of the records so far, in words. They mean nothing if records were trimmed before they were read. */
  get faults(): readonly string[] {
    return this.#faults;
  }

  /** Takes the items of a consistent scan during which the stream was ENABLED. */
  addScan(items: readonly Image[]): void {
    this.#scans.push(this.#byKey(items));
  }

  take({ eventID, eventName, dynamodb }: StreamRecord): void {
    const { Keys, OldImage, NewImage, SequenceNumber: sequenceNumber } = dynamodb;
    const [key, before, after] = [
      canonicalText(Keys),
      canonicalText(OldImage),
      canonicalText(NewImage),
    ];
    const history = this.#histories.get(key) ?? { values: [before], sequenceNumber: '' };
    const previous = history.values.at(-1);
    const name = OldImage ? (NewImage ? 'MODIFY' : 'REMOVE') : 'INSERT';
    const blame = (what: string) => this.#faults.push(`${what} (${key}, ${sequenceNumber})`);
    if (this.#events.has(eventID)) blame('[Y1] a record came twice');
    if (sequenceNumber <= history.sequenceNumber) blame('[Y1] a sequence number fell');
    if (before !== previous)
      blame(`[Y1] the old image ${short(before)} follows ${short(previous)}`);
    if (before === after) blame('[Y2] a record has no change');
    if (name !== eventName) blame(`[Y1] ${name} is called ${eventName}`);
    this.#events.add(eventID);
    history.values.push(after);
    history.sequenceNumber = sequenceNumber;
    this.#histories.set(key, history);
  }

  /**
   * Compares with the scans, when all records are taken. `last` has the items of the table if it still writes to the stream, and nothing is
   * written any more.
   */
  differences(last?: readonly Image[]): string[] {
    const real = last && this.#byKey(last);
    const scans = real ? [...this.#scans, real] : this.#scans;
    const keys = new Set([...scans.flatMap((scan) => [...scan.keys()]), ...this.#histories.keys()]);
    return [...keys].flatMap((key) => {
      const seen = scans.map((scan) => scan.get(key) ?? ABSENT);
      const { values = seen.slice(0, 1) } = this.#histories.get(key) ?? {};
      const missed = seen.find((value) => !values.includes(value));
      if (missed !== undefined)
        return `[Y4] a scan has ${short(missed)}, and the stream has not (${key})`;
      if (!real || values.at(-1) === seen.at(-1)) return [];
      return `[Y1] the table has ${short(seen.at(-1))}, and the stream ends with ${short(values.at(-1))} (${key})`;
    });
  }

  #byKey(items: readonly Image[]): Map<string, string> {
    const keyOf = (item: Image) =>
      Object.fromEntries(this.#keyNames.map((name) => [name, item[name]]));
    return new Map(items.map((item) => [canonicalText(keyOf(item)), canonicalText(item)]));
  }
}

/** Returns a canonical text for a value, regardless of the order of its members. */
function canonicalText(image: Image | undefined): string {
  if (!image) return ABSENT;
  return JSON.stringify(image, (_, value: unknown) =>
    value instanceof Object && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
}

function short(text = ''): string {
  return text.length > 200 ? `${text.slice(0, 200)}…` : text;
}

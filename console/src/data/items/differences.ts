// Finds the parts in which the texts of a column differ, and lays a text out so that these stay visible.

/** From an index of a text up to another one. */
type Range = readonly [from: number, to: number];
type Measure = (text: string) => number;

export interface Part {
  readonly text: string;
  /** The part is cut at this width. Undefined: it is shown whole. */
  readonly width: number | undefined;
}

const WORD = /[\p{L}\p{N}]/u;
/** The number of characters on each side of a difference that are kept of its word, from the most to the least. */
const REACHES = [12, 3, 1];

export class Differences {
  readonly #texts: readonly string[];
  /** The length of the beginning that each text shares with the next. */
  readonly #shared: readonly number[];

  constructor(texts: Iterable<string>) {
    const sorted = [...new Set(texts)].sort();
    this.#texts = sorted;
    this.#shared = sorted.slice(1).map((next, i) => sharedLength(sorted[i] ?? '', next));
  }

  /** The positions at which the text first differs from any of the others, in ascending order. Together they tell it from all. */
  positionsIn(text: string): number[] {
    const own = this.#texts.indexOf(text);
    if (own < 0) return [];
    const found = new Set<number>();
    for (const step of [-1, 1]) {
      let least = Number.POSITIVE_INFINITY;
      for (
        let i = step < 0 ? own - 1 : own;
        least > 0 && i >= 0 && i < this.#shared.length;
        i += step
      ) {
        least = Math.min(least, this.#shared[i] ?? 0);
        found.add(Math.min(least, text.length - 1));
      }
    }
    return [...found].sort((a, b) => a - b);
  }
}

/** Divides a text into parts that fit into `room`. As much stays whole around the positions as fits, and the other parts share the rest. */
export function partsAround(
  text: string,
  positions: readonly number[],
  room: number,
  measure: Measure,
): Part[] {
  const words = REACHES.map((reach) => positions.map((at) => wordAt(text, at, reach)));
  // In a key such as `USER#1001`, the word before a value says what it is.
  const labelled = (words[0] ?? []).map(
    ([from, to]): Range => [from > 1 ? wordAt(text, from - 2, REACHES[0] ?? 0)[0] : from, to],
  );
  const narrowest = words.at(-1) ?? [];
  const choices = [labelled, ...words, ...narrowest.map((_, i) => narrowest.slice(i + 1))];
  for (const ranges of choices) {
    const parts = fitted(text, ranges, room, measure);
    if (parts) return parts;
  }
  return [{ text, width: room }];
}

/** Undefined if the ranges leave no room to mark what is cut. */
function fitted(
  text: string,
  ranges: readonly Range[],
  room: number,
  measure: Measure,
): Part[] | undefined {
  const parts: { text: string; width: number | undefined }[] = [];
  let end = 0;
  for (const [from, to] of [...ranges, [text.length, text.length] as const]) {
    if (from > end) parts.push({ text: text.slice(end, from), width: 0 });
    const kept = text.slice(Math.max(from, end), to);
    const last = parts.at(-1);
    if (last && last.width === undefined) last.text += kept;
    else if (kept !== '') parts.push({ text: kept, width: undefined });
    end = Math.max(end, to);
  }
  const widthOf = (part: Part) => Math.ceil(measure(part.text));
  const cut = parts.filter(({ width }) => width === 0).sort((a, b) => widthOf(a) - widthOf(b));
  let left = parts.reduce((rest, part) => rest - (part.width === 0 ? 0 : widthOf(part)), room);
  for (const [i, part] of cut.entries()) {
    const share = Math.floor(left / (cut.length - i));
    // A browser shows one character before an ellipsis.
    if (share < Math.min(widthOf(part), measure('W…'))) return undefined;
    part.width = share < widthOf(part) ? share : undefined;
    left -= part.width ?? widthOf(part);
  }
  return left >= 0 ? parts : undefined;
}

function wordAt(text: string, at: number, reach: number): Range {
  const isInWord = (i: number) => WORD.test(text[i] ?? '');
  const isSecondHalf = (i: number) => /[\udc00-\udfff]/.test(text[i] ?? '');
  let [from, to] = [at, at + 1];
  while ((from > at - reach && isInWord(from - 1)) || (from > 0 && isSecondHalf(from))) from--;
  while ((to <= at + reach && isInWord(to)) || isSecondHalf(to)) to++;
  return [from, to];
}

function sharedLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}

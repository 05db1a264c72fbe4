/**
 * Compares two texts in the order of their UTF-8 forms without encoding them. The result is negative, zero or positive. UTF-16
 * units have the same order, except that surrogates (code points from U+10000 on) sort before the units from U+E000 on.
 */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  const shared = Math.min(a.length, b.length);
  let i = 0;
  while (i + BLOCK <= shared && a.slice(i, i + BLOCK) === b.slice(i, i + BLOCK)) i += BLOCK;
  for (; i < shared; i++) {
    const unitA = a.charCodeAt(i);
    const unitB = b.charCodeAt(i);
    if (unitA !== unitB) return utf8Rank(unitA) - utf8Rank(unitB);
  }
  return a.length - b.length;
}

/** A common prefix is passed in blocks of this many units, which the JavaScript engine compares much faster than a loop. */
const BLOCK = 512;

function utf8Rank(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}

/** Returns the text with U+FFFD in place of each lone surrogate, which has no UTF-8 form. */
export function wellFormed(text: string): string {
  return text.isWellFormed() ? text : text.toWellFormed();
}

/** The parts of a map are immutable, and most are shared with the next map. Only the new ones are therefore read. */
const CHECKSUMS = new WeakMap<object, number>();

/**
 * A checksum of 32 bits for a map or a part of it (S3). It ignores what differs in a map that was read from a disk: the order of fields,
 * and whether an absent field is undefined or an empty list. The digest of a map depends on it, so that only a new level may change it.
 */
export function checksumOf(value: unknown): number {
  if (typeof value !== 'object' || value === null)
    return checksumOfText(typeof value === 'string' ? value : JSON.stringify(value ?? null));
  let sum = CHECKSUMS.get(value);
  if (sum !== undefined) return sum;
  sum = 0;
  if (Array.isArray(value)) for (const one of value) sum = mixWord(sum + 1, checksumOf(one));
  else {
    for (const [name, one] of Object.entries(value)) {
      const isAbsent = one === undefined || (Array.isArray(one) && one.length === 0);
      if (!isAbsent) sum = (sum + mixWord(checksumOfText(name), checksumOf(one))) | 0;
    }
  }
  CHECKSUMS.set(value, sum);
  return sum;
}

function checksumOfText(text: string): number {
  let sum = text.length;
  for (let at = 0; at < text.length; at++) sum = mixWord(sum, text.charCodeAt(at));
  return sum;
}

function mixWord(sum: number, next: number): number {
  const product = Math.imul(Math.imul(sum, 0x9e37_79b1) ^ next, 0x85eb_ca6b);
  return product ^ (product >>> 15);
}

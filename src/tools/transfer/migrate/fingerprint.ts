import { createHash } from 'node:crypto';
import { RealDate } from '../../../platform/timers/index.ts';
import { type Members, membersOf } from '../../formats/index.ts';

const SETS = ['SS', 'NS', 'BS'];
/** The class of the items that never expire. */
const LASTING = 64;
/** DynamoDB does not delete an item whose time is more than five years ago. */
const EXPIRED_SECONDS_MAX = 5 * 365 * 86_400;

/**
 * A hash of all items of a table, in whatever order they come. Items keep expiring, so there is one hash for each class of them:
 * those of the class `n` expire within 2 ** n seconds after `at`, and not within half of that.
 */
export interface Fingerprint {
  /** In seconds since 1970. */
  readonly at: number;
  /** The attribute by which items expire. */
  readonly timeToLive: string | undefined;
  readonly hashes: Record<number, string>;
}

export function emptyFingerprint(timeToLive: string | undefined): Fingerprint {
  return { at: Math.floor(RealDate.now() / 1000), timeToLive, hashes: {} };
}

export function addItems({ at, timeToLive, hashes }: Fingerprint, items: readonly Members[]): void {
  for (const item of items) {
    const left = timeToLive === undefined ? NaN : Number(membersOf(item[timeToLive])['N']) - at;
    const expires = left > -EXPIRED_SECONDS_MAX;
    const n = expires ? Math.min(LASTING, Math.ceil(Math.log2(Math.max(1, left)))) : LASTING;
    const hash = createHash('sha256').update(JSON.stringify(item, inOrder)).digest('hex');
    hashes[n] = (BigInt(`0x${hashes[n] ?? 0}`) ^ BigInt(`0x${hash}`)).toString(16);
  }
}

/** Whether the items are the same, but for the classes in which some may have expired by now. Both must have the same `at`. */
export function areAlike(a: Fingerprint, b: Fingerprint): boolean {
  const passed = Math.max(1, RealDate.now() / 1000 - a.at);
  return Object.keys({ ...a.hashes, ...b.hashes })
    .map(Number)
    .every((n) => 2 ** (n - 1) <= passed || a.hashes[n] === b.hashes[n]);
}

/** The order of attributes and of the members of sets may differ from one read to the next. */
function inOrder(name: string, value: unknown): unknown {
  if (Array.isArray(value)) return SETS.includes(name) ? value.toSorted() : value;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

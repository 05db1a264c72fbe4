import { consumerOf, type JournalView } from '../../../state/store/index.ts';

/** A stream may take this fraction of the space that it has or that is free. The rest stays for the other tables. */
const SHARE = 3 / 4;

/** The records of one stream in all replicas of a node, and the size from which its table is refused writes. */
export interface StreamUse {
  readonly stream: number;
  readonly bytes: number;
  readonly bytesMax: number;
}

/**
 * Returns the streams that have used at least the fraction `used` of their space on a disk, the largest first (Y5).
 *
 * The limit follows the free space, like the dynamic thresholds of a switch's shared buffer. However many streams there are, they never fill the
 * disk, and a small one goes on while a large one is refused. Records of archives and regions count as free space, since they give way. A
 * stream may always have `bytesMin`.
 */
export function streamsUsing(
  used: number,
  journals: readonly JournalView[],
  freeBytes: number,
  bytesMin: number,
): readonly StreamUse[] {
  const room = journals.reduce((sum, one) => sum + one.backlogBytes, Math.max(0, freeBytes));
  const limitOf = (bytes: number) => Math.max(bytesMin, Math.floor(SHARE * (bytes + room)));
  const all = journals.reduce((sum, one) => sum + one.bytes - one.backlogBytes, 0);
  // This spares most ticks the visit of all segments.
  if (all < used * limitOf(all)) return [];
  const sizes = new Map<number, number>();
  for (const journal of journals) {
    for (const segment of journal.segments()) {
      const { kind, id } = consumerOf(segment);
      if (kind === 'stream') sizes.set(id, (sizes.get(id) ?? 0) + segment.bytes);
    }
  }
  return Array.from(sizes, ([stream, bytes]) => ({ stream, bytes, bytesMax: limitOf(bytes) }))
    .filter(({ bytes, bytesMax }) => bytes >= used * bytesMax)
    .sort((a, b) => b.bytes - a.bytes || a.stream - b.stream);
}

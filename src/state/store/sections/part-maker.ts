import type { MoveCursor, SectionName } from '../shards/move-cursor.ts';
import type { Shard } from '../shards/shards.ts';
import type { CopySource } from './section.ts';
import { type Pieces, SECTION_LIST } from './sections.ts';
import type { ShardPart } from './shard-part.ts';

/**
 * A full part takes small pieces up to this share of its size. Otherwise one large item that changes all the time would fill each
 * part, and the responses to its writes would never be sent (C12).
 */
const SLACK = 1 / 8;

export interface MadePart {
  readonly part: ShardPart;
  /** There is no more for now, and the shard is not fenced yet. */
  readonly caughtUp: boolean;
}

/**
 * Makes the part of a shard that begins at the cursor, from the state as it is. It has about `bytesMax` bytes, and at most one piece more.
 */
export function makePart(
  shard: Readonly<Shard>,
  source: CopySource,
  cursor: MoveCursor,
  bytesMax: number,
): MadePart {
  const { state, sequence, items, bytes, digestHigh, digestLow, settings, cuts } = shard;
  const next: Record<SectionName, unknown> = { ...cursor };
  const pieces = Object.fromEntries(SECTION_LIST.map(([name]) => [name, [] as unknown[]]));
  const made = (end?: ShardPart['end']): ShardPart => ({
    pieces: pieces as unknown as Pieces,
    next: next as MoveCursor,
    end,
  });
  let size = 0;
  let slack = SLACK * bytesMax;
  for (const [name, section] of SECTION_LIST) {
    if (section.isLast && state !== 'fenced') return { part: made(), caughtUp: true };
    const room = {
      pieces: pieces[name] as unknown[],
      get isFull() {
        return size >= bytesMax;
      },
      takes: (more: number) => size < bytesMax || more <= slack,
      count(more: number) {
        if (size >= bytesMax) slack -= more;
        size += more;
      },
    };
    const { place, isDone } = section.copy(source, next[name], room);
    next[name] = place;
    if (!isDone) return { part: made(), caughtUp: false };
  }
  const hasBackups = cuts.length > 0 || settings.archive !== undefined;
  const backups = hasBackups ? { cuts, stamp: source.group.journal.stamp } : undefined;
  const end = { sequence, items, bytes, digestHigh, digestLow, settings, backups };
  return { part: made(end), caughtUp: false };
}

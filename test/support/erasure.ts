import type { World } from '../../src/sim/index.ts';
import { collect } from '../storage/engine/contract.ts';

/** The rows of the manual's table of what a compaction leaves, as far as they are records of data groups. */
export const EXCEPTIONS = {
  journal: [
    'the records of a [stream](streams.md), with keys and images',
    'They expire after 24 hours, also if the table is deleted',
  ],
  unsent: [
    'changes that the archive or another region has yet to get',
    'They are deleted once the archive or that region has them',
  ],
  responses: [
    '[responses for retries](guarantees.md#writes-that-are-sent-again), if a write returned attributes or was part of a transaction',
    "A compaction erases them if it begins at least four minutes after both the write and the group's last election",
  ],
  tombstones: [
    'the keys of single deleted items in global tables',
    'They are deleted once all regions have the deletion',
  ],
  images: [
    'the items that a backup in progress has yet to copy',
    'They are deleted when the backup ends',
  ],
  names: [
    'the names of attributes and the keys of maps of single deleted items, which the items of a table may share',
    'They stay until the table is deleted',
  ],
  bounds: [
    'up to 256 bytes of the keys of an index entry at which a shard was split',
    'They stay until the index is deleted, or the two shards are [merged](#place-groups-and-shards-by-hand). `shards list` marks such bounds with `+`',
  ],
} as const;

/**
 * Every kind of record of a data group, by its name in src/state/store/keys.ts. `holds` is what it can have of an item. A compaction erases
 * that or waits for it (src/state/store/queries/residue.ts), except in the cases that `leaves` names.
 */
export const RECORD_KINDS: Readonly<
  Record<
    string,
    { readonly holds?: string; readonly leaves?: readonly (keyof typeof EXCEPTIONS)[] }
  >
> = {
  JOURNAL: { holds: 'keys and images', leaves: ['journal', 'unsent'] },
  JOURNAL_BLOCK: { holds: 'keys and images', leaves: ['journal', 'unsent'] },
  SESSION: { holds: 'returned attributes', leaves: ['responses'] },
  RETRIES: { holds: 'returned attributes', leaves: ['responses'] },
  RETRY_OUTCOMES: { holds: 'returned attributes', leaves: ['responses'] },
  LEDGER: { holds: 'locked keys, new items and returned attributes', leaves: ['responses'] },
  ITEM: {
    holds:
      'items and entries of indexes, also in the copies of moving shards; tombstones; saved images',
    leaves: ['tombstones', 'images'],
  },
  LAYOUT: { holds: 'names', leaves: ['names'] },
  SHARD: {
    holds:
      'its bounds, and the keys that its move, purge, split, backfill and rewrite have reached',
    leaves: ['bounds'],
  },
  CHANGE: { holds: 'the keys that have changed during a move' },
  PENDING: { holds: 'the keys of items and of their old entries' },
  REMOVED: { holds: 'the keys of removed entries' },
  EXPIRY: { holds: 'keys, also after their setting has ended' },
  // These have hashes and numbers only.
  TOKENS: {},
  TOKEN_OUTCOMES: {},
  RETRIED: {},
  RETRIED_OUTCOMES: {},
  SESSION_TIME: {},
  CONFIG: {},
  LEVEL: {},
  DROPPED: {},
};

/** The files and the kinds of records of a machine that have this text. */
export function placesWith(text: string, world: World, name: string): string[] {
  const { disk, engine } = world.machine(name);
  const has = (bytes: Uint8Array) => Buffer.from(bytes).includes(text);
  const records = collect(engine.range({ from: Uint8Array.of(0), to: Uint8Array.of(0xff) }));
  const kinds = records.filter(({ key, value }) => has(key) || has(value)).map(({ key }) => key[4]);
  return [
    ...disk.paths().filter((path) => has(disk.content(path))),
    ...[...new Set(kinds)].map((kind) => `records of kind ${kind}`),
  ];
}

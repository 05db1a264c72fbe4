import { InvariantError, invariant } from '../../../base/invariant/index.ts';
import type { Write } from '../../../storage/engine/index.ts';
import { contentsText, isCounted, isSameContents, noContents } from '../contents.ts';
import { isStorable } from '../keys.ts';
import { checksOverlaps } from '../rules.ts';
import { SECTION_LIST } from '../sections/sections.ts';
import { decodeShardPart, type ShardEnd } from '../sections/shard-part.ts';
import { NO_CUTS } from '../shards/cut-list.ts';
import { unlistedOf } from '../shards/expiry-backfill.ts';
import { isMiscounted } from '../shards/index-sizes.ts';
import {
  isSamePlace,
  type MoveCursor,
  readMoveCursor,
  START,
  writeMoveCursor,
} from '../shards/move-cursor.ts';
import { newerSettings } from '../shards/settings.ts';
import { beginPurge, type Shard } from '../shards/shards.ts';
import { type CommandKind, done, refused } from './command-kind.ts';

/**
 * The group applies one part of a shard. With the last part it serves the shard.
 *
 * `number` counts the parts from 0, and `from` is the cursor that the part before ended with. If two parts are made for one number at
 * different moments, one of them is applied, and what follows the other one is refused.
 */
export interface ReceivePartCommand {
  readonly kind: 'receive-part';
  readonly shard: number;
  readonly epoch: number;
  readonly number: number;
  readonly from: MoveCursor;
  /** See `shard-part.ts`. */
  readonly part: Uint8Array;
}

export const receivePart: CommandKind<ReceivePartCommand> = {
  kind: 'receive-part',
  code: 7,

  write(writer, { shard, epoch, number, from, part }) {
    writer.varint(shard).varint(epoch).varint(number);
    writeMoveCursor(writer, from);
    writer.raw(part);
  },

  read: (reader) => ({
    kind: 'receive-part',
    shard: reader.varint(),
    epoch: reader.varint(),
    number: reader.varint(),
    from: readMoveCursor(reader),
    part: reader.raw(reader.remaining),
  }),

  items: ({ part }) => decodeShardPart(part).pieces.items.map(({ key }) => key),

  // The parts after the items have what changed meanwhile. Clients may be waiting for those.
  isBulk: ({ from }) => from.items.from !== undefined,

  isApplicable: ({ part }) =>
    decodeShardPart(part).pieces.items.every(({ key }) => isStorable(key)),

  apply({ shard: id, epoch, number, from, part: bytes }, group, state) {
    const shard = group.shards.get(id);
    if (shard?.epoch !== epoch || shard.state === 'purging') return refused(group);
    // The part was applied already.
    if (shard.state !== 'receiving' || number < shard.parts) return done(group);
    if (number !== shard.parts || !isSamePlace(from, shard.cursor)) return refused(group);
    const { pieces, next, end } = decodeShardPart(bytes);
    const writes: Write[] = [];
    const target = { shard, group, state, writes };
    for (const [name, section] of SECTION_LIST) section.take(pieces[name], target);
    group.deletions.noteAnywhere(group.index);
    invariant(shard.readers.move === undefined, 'a shard moves on before it has arrived');
    shard.cursor = next;
    shard.parts += 1;
    const isChecked = checksOverlaps(group);
    if (isChecked && (!isCounted(shard) || isMiscounted(shard.indexSizes))) {
      // The copy has taken the place of items that another shard left here. Its record cannot hold counts below zero.
      Object.assign(shard, noContents());
      beginPurge(shard);
    } else if (end) complete(shard, end, isChecked);
    if (end?.backups) group.journal.clock.raise(end.backups.stamp);
    if (end) group.expiry.review(shard);
    return done(group, writes);
  },
};

/** After the last part the shard must hold what it held in the other group. Otherwise the copy is deleted, and made again. */
function complete(shard: Shard, end: ShardEnd, isChecked: boolean): void {
  if (!isSameContents(shard, end)) {
    if (isChecked) {
      beginPurge(shard);
      return;
    }
    throw new InvariantError(
      `shard ${shard.id} arrived with ${contentsText(shard)}; it left with ${contentsText(end)}`,
    );
  }
  shard.sequence = end.sequence;
  shard.cuts = end.backups?.cuts ?? NO_CUTS;
  const settings = newerSettings(shard.settings, end.settings);
  shard.unlisted = unlistedOf(settings, [shard]);
  shard.settings = settings;
  shard.cursor = START;
  shard.parts = 0;
  shard.state = 'serving';
}

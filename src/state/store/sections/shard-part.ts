import { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import { type Contents, readContents, writeContents } from '../contents.ts';
import { type Cut, readCuts, writeCuts } from '../shards/cut-list.ts';
import { type MoveCursor, readMoveCursor, writeMoveCursor } from '../shards/move-cursor.ts';
import {
  NO_SETTINGS,
  readSettings,
  type ShardSettings,
  writeSettings,
} from '../shards/settings.ts';
import {
  type Pieces,
  readLaterPieces,
  readPieces,
  writeLaterPieces,
  writePieces,
} from './sections.ts';

/**
 * A part of a shard that moves from one group to another (C3). The group that serves the shard makes the parts, and the other group
 * applies them as entries of its log, one after the other. Each part says where the next one begins, so that new leaders of both
 * groups can resume anywhere. An item that is in a part twice, or again in a later part, does no harm, because the newest value
 * comes last.
 */
export interface ShardPart {
  readonly pieces: Pieces;
  /** Where the next part begins. */
  readonly next: MoveCursor;
  /** The last part has this. */
  readonly end: ShardEnd | undefined;
}

/** The contents of the shard when it was fenced. The other group must have the same after the last part. */
export interface ShardEnd extends Readonly<Contents> {
  readonly sequence: number;
  /** The other group takes them over if they are newer than its own, because it continues what they say (K2). */
  readonly settings: ShardSettings;
  /** Set if the shard has cuts or is archived. The other group's timestamps continue above that of this one. */
  readonly backups?: { readonly cuts: readonly Cut[]; readonly stamp: number } | undefined;
}

/** `backups` follows this byte. Settings never begin with it. */
const OF_BACKUPS = 0;

export function encodeShardPart({ pieces, next, end }: ShardPart): Uint8Array {
  const writer = new ByteWriter(1024);
  writePieces(writer, pieces);
  writeMoveCursor(writer, next);
  writeLaterPieces(writer, pieces);
  writer.boolean(end !== undefined);
  if (end) {
    writer.varint(end.sequence);
    writeContents(writer, end);
    if (end.backups) writeCuts(writer.u8(OF_BACKUPS), end.backups.cuts).varint(end.backups.stamp);
    // The level 1 build knows no settings, and shards of tables without indexes have none.
    if (end.settings.map > 0) writeSettings(writer, end.settings);
  }
  return writer.take();
}

/** The bytes are views. Throws `MalformedError`. */
export function decodeShardPart(bytes: Uint8Array): ShardPart {
  const reader = new ByteReader(bytes);
  const known = readPieces(reader);
  const next = readMoveCursor(reader);
  const pieces = readLaterPieces(reader, known);
  const end = reader.boolean() ? readEnd(reader) : undefined;
  reader.end();
  return { pieces, next, end };
}

function readEnd(reader: ByteReader): ShardEnd {
  return {
    sequence: reader.varint(),
    ...readContents(reader),
    ...(reader.skip(OF_BACKUPS) && { backups: { cuts: readCuts(reader), stamp: reader.varint() } }),
    settings: reader.remaining > 0 ? readSettings(reader) : NO_SETTINGS,
  };
}

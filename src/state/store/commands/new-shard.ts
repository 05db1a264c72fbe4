import { type ByteReader, type ByteWriter, MalformedError } from '../../../base/bytes/index.ts';
import { isBound } from '../../item/index.ts';
import type { GroupState } from '../group-state.ts';
import { checksOverlaps } from '../rules.ts';
import type { ShardState } from '../shards/shards.ts';
import { type Applied, done, refused } from './command-kind.ts';
import { isCurrentPlan } from './planned.ts';

/** A shard that is to come to the group. */
export interface NewShard {
  readonly shard: number;
  readonly table: number;
  readonly epoch: number;
  /** Bounds (item/bound.ts). `hashEnd` is exclusive, and empty for the last shard. */
  readonly hashStart: string;
  readonly hashEnd: string;
  /** See `planned.ts`. */
  readonly config: number;
}

export function writeNewShard(writer: ByteWriter, command: NewShard): void {
  writer
    .varint(command.shard)
    .varint(command.table)
    .varint(command.epoch)
    .text(command.hashStart)
    .text(command.hashEnd)
    .varint(command.config);
}

export function readNewShard(reader: ByteReader): NewShard {
  return {
    shard: reader.varint(),
    table: reader.varint(),
    epoch: reader.varint(),
    hashStart: readBound(reader),
    hashEnd: readBound(reader, ''),
    config: reader.varint(),
  };
}

/** Reads a bound, or the text that stands for none. */
export function readBound(reader: ByteReader, none?: string): string {
  const text = reader.text();
  if (text !== none && !isBound(text))
    throw new MalformedError(`a bound of ${text.length} characters`);
  return text;
}

/** Adds the shard, without items, unless it is there already. */
export function addShard(command: NewShard, as: ShardState, group: GroupState): Applied {
  const { shards } = group;
  if (!isCurrentPlan(command, shards)) return refused(group);
  const { shard: id, table, epoch, hashStart, hashEnd } = command;
  if (group.dropped.has(table)) return refused(group);
  const held = shards.get(id);
  // An earlier copy of the shard has to be purged first.
  if (held && held.epoch !== epoch) return refused(group);
  if (held) return done(group);
  const range = { id, table, epoch, hashStart, hashEnd };
  // The same applies to every shard that contained this one, or that became part of it.
  if (checksOverlaps(group) && shards.overlapping(range).length > 0) return refused(group);
  shards.add(range, as);
  return done(group);
}

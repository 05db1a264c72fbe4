import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import { readList } from '../../item/index.ts';

/**
 * The place of a transaction among backups. Each vote has the mark of its own shard, and the commit has the union of all, so that every item
 * is on the same side of each cut and of each point in time (P3).
 */
export interface BackupMark {
  /** In microseconds since the Unix epoch. 0: no table of the transaction is archived or global. */
  readonly stamp: number;
  /** The cuts that were taken before some item was prepared. Their backups do not have the transaction. */
  readonly cuts: readonly number[];
}

export const NO_MARK: BackupMark = { stamp: 0, cuts: [] };

/** Undefined if there is none. */
export function unitedMarks(marks: readonly (BackupMark | undefined)[]): BackupMark | undefined {
  let all: BackupMark | undefined;
  for (const mark of marks) {
    if (!mark) continue;
    all = all
      ? { stamp: Math.max(all.stamp, mark.stamp), cuts: [...new Set([...all.cuts, ...mark.cuts])] }
      : mark;
  }
  return all;
}

export function writeMark(writer: ByteWriter, { stamp, cuts }: BackupMark): ByteWriter {
  writer.varint(stamp).varint(cuts.length);
  for (const cut of cuts) writer.varint(cut);
  return writer;
}

export function readMark(reader: ByteReader): BackupMark {
  return { stamp: reader.varint(), cuts: readList(reader, () => reader.varint()) };
}

import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import { MalformedError } from '../../../base/bytes/index.ts';
import { readList } from '../../item/index.ts';

// The cuts of backups in the record of a shard.

export const STATES = ['open', 'taken', 'void'] as const;

/**
 * A backup's instant in one shard (P2). A cut is `open` between the two commands that make it, and `taken` after the second. It is `void`
 * if the shard has changed in between, and can then never be taken.
 */
export interface Cut {
  /** It is the same in all shards of all tables of the backup. */
  readonly id: number;
  /** Names the saved images of this table for this cut. */
  readonly space: number;
  readonly state: (typeof STATES)[number];
}

export const NO_CUTS: readonly Cut[] = [];

export function writeCuts(writer: ByteWriter, cuts: readonly Cut[]): ByteWriter {
  writer.varint(cuts.length);
  for (const { id, space, state } of cuts)
    writer.varint(id).varint(space).u8(STATES.indexOf(state));
  return writer;
}

export function readCuts(reader: ByteReader): readonly Cut[] {
  return readList(reader, () => {
    const [id, space, state] = [reader.varint(), reader.varint(), STATES[reader.u8()]];
    if (!state) throw new MalformedError('a cut in an unknown state');
    return { id, space, state };
  });
}

import { afterKey, type ByteReader, type ByteWriter } from '../../../base/bytes/index.ts';
import type { Pair, Range, Reader } from '../../../storage/engine/index.ts';
import { storageKeyOf } from '../keys.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/** A command that takes one step of a scan over a shard's items. The shard remembers where the next step begins. */
export interface ScanCommand<Kind extends string> extends ShardEpoch {
  readonly kind: Kind;
  /** The step reads at most this many items. */
  readonly keys: number;
}

/** The part of a `CommandKind` that all scans share. */
export function scanCodec<Kind extends string>(kind: Kind) {
  return {
    kind,
    write(writer: ByteWriter, command: ScanCommand<Kind>): void {
      writeShardEpoch(writer, command);
      writer.varint(command.keys);
    },
    read: (reader: ByteReader): ScanCommand<Kind> => ({
      kind,
      ...readShardEpoch(reader),
      keys: reader.varint(),
    }),
  };
}

/** A step ends with the item at which the measures add up to `bytes` (E9). Both are rules of the state machine (V3). */
export interface StepLimit {
  readonly bytes: number;
  readonly measure: (value: Uint8Array) => number;
}

export interface ScanStep {
  readonly range: Range;
  readonly keys: number;
  readonly limit: StepLimit;
  /** Gets the storage key after each item before the item is visited, and undefined at the end of the range. */
  advance(next: Uint8Array | undefined): void;
  visit(pair: Pair): void;
}

export function scanStep(state: Reader, step: ScanStep): void {
  const cursor = state.range(step.range);
  try {
    for (let left = step.keys, bytes = 0; left > 0 && bytes < step.limit.bytes; left--) {
      const pair = cursor.next();
      step.advance(pair && afterKey(storageKeyOf(pair.key)));
      if (!pair) return;
      step.visit(pair);
      bytes += step.limit.measure(pair.value);
    }
  } finally {
    cursor.close();
  }
}

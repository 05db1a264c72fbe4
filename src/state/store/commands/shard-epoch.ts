import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';

export interface ShardEpoch {
  readonly shard: number;
  readonly epoch: number;
}

export function writeShardEpoch(writer: ByteWriter, { shard, epoch }: ShardEpoch): void {
  writer.varint(shard).varint(epoch);
}

export function readShardEpoch(reader: ByteReader): ShardEpoch {
  return { shard: reader.varint(), epoch: reader.varint() };
}

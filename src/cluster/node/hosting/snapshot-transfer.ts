import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import type { PieceReply, PieceRequest } from '../../group/index.ts';
import type { PeerReply } from '../../wire/index.ts';

// The pieces of snapshots on the wire.

export function writePieceRequest(writer: ByteWriter, piece: PieceRequest): void {
  writer.varint(piece.group).varint(piece.index).varint(piece.offset);
}

export function readPieceRequest(reader: ByteReader): PieceRequest {
  return { group: reader.varint(), index: reader.varint(), offset: reader.varint() };
}

/** Undefined: the snapshot is not offered, or not any more. */
export function writePiece(writer: ByteWriter, bytes: Uint8Array | undefined): void {
  writer.boolean(bytes !== undefined);
  if (bytes) writer.raw(bytes);
}

export function readPiece(reply: PeerReply): PieceReply {
  if (typeof reply !== 'object') return 'unanswered';
  return reply.boolean() ? reply.raw(reply.remaining).slice() : 'gone';
}

import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import { readList } from '../../item/index.ts';
import {
  FIRST_VERSION,
  LATER_VERSIONS,
  type MoveCursor,
  type SectionName,
  sectionVersion,
} from '../shards/move-cursor.ts';
import { clientAnswers, requestTokens, retriedCalls } from './client-answers.ts';
import { items } from './items.ts';
import { routerAnswers } from './router-answers.ts';
import type { ShardSection } from './section.ts';
import { transactions } from './transactions.ts';

/** Every kind of state that a shard holds, in the order in which it is copied. */
const SECTIONS = {
  items,
  clientAnswers,
  requestTokens,
  retriedCalls,
  routerAnswers,
  transactions,
} as const satisfies { [Name in SectionName]: ShardSection<MoveCursor[Name], unknown> };

type PieceOf<Section> = Section extends ShardSection<infer _, infer Piece> ? Piece : never;

/** The pieces that one part of a shard has of each section. */
export type Pieces = {
  readonly [Name in SectionName]: readonly PieceOf<(typeof SECTIONS)[Name]>[];
};

/** Each section is given its own places and pieces only, which the type of a list cannot express. */
type AnySection = ShardSection<unknown, unknown>;

export const SECTION_LIST = Object.entries(SECTIONS) as unknown as readonly (readonly [
  SectionName,
  AnySection,
])[];

function eachSection<Value>(made: (section: AnySection, name: SectionName) => Value) {
  return Object.fromEntries(SECTION_LIST.map(([name, section]) => [name, made(section, name)]));
}

/** Writes the pieces of the sections that one version has brought. */
export function writePieces(writer: ByteWriter, pieces: Pieces, version = FIRST_VERSION): void {
  for (const [name, section] of SECTION_LIST) {
    if (sectionVersion(name) !== version) continue;
    writer.varint(pieces[name].length);
    for (const piece of pieces[name]) section.writePiece(writer, piece);
  }
}

/** Writes the pieces of each later version that has any, after its number. */
export function writeLaterPieces(writer: ByteWriter, pieces: Pieces): void {
  for (const version of LATER_VERSIONS) {
    if (SECTION_LIST.some(([name]) => sectionVersion(name) === version && pieces[name].length > 0))
      writePieces(writer.u8(version), pieces, version);
  }
}

/** Reads the pieces of one version, and adds them to the `known` ones. The bytes are views. Throws `MalformedError`. */
export function readPieces(reader: ByteReader, version = FIRST_VERSION, known?: Pieces): Pieces {
  return eachSection((section, name) =>
    sectionVersion(name) === version
      ? readList(reader, () => section.readPiece(reader))
      : (known?.[name] ?? []),
  ) as Pieces;
}

export function readLaterPieces(reader: ByteReader, first: Pieces): Pieces {
  return LATER_VERSIONS.reduce(
    (known, version) => (reader.skip(version) ? readPieces(reader, version, known) : known),
    first,
  );
}

import { type ByteReader, ByteWriter, equalBytes } from '../../../base/bytes/index.ts';
import { readList } from '../../item/index.ts';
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
} as const;

export type SectionName = keyof typeof SECTIONS;
type PlaceOf<Section> = Section extends ShardSection<infer Place, infer _> ? Place : never;
type PieceOf<Section> = Section extends ShardSection<infer _, infer Piece> ? Piece : never;

/** How far a shard was read: a place in each section. */
export type MoveCursor = {
  readonly [Name in SectionName]: PlaceOf<(typeof SECTIONS)[Name]>;
};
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

export const START = eachSection(({ start }) => start) as MoveCursor;

const FIRST_VERSION = 1;
/** A later version is announced by its number, in a byte that has 0 or 1 in the first version. */
const LATER_VERSIONS = [2, 3];

function versionOf({ version = FIRST_VERSION }: AnySection): number {
  return version;
}

/** Writes the lowest version that has all places which are not at their start. */
export function writeMoveCursor(writer: ByteWriter, cursor: MoveCursor): void {
  let version = FIRST_VERSION;
  for (const [name, section] of SECTION_LIST) {
    if (versionOf(section) > version && !isAtStart(section, cursor[name]))
      version = versionOf(section);
  }
  if (version > FIRST_VERSION) writer.u8(version);
  for (const [name, section] of SECTION_LIST) {
    if (versionOf(section) <= version) section.writePlace(writer, cursor[name]);
  }
}

export function readMoveCursor(reader: ByteReader): MoveCursor {
  const version = LATER_VERSIONS.find((later) => reader.skip(later)) ?? FIRST_VERSION;
  return eachSection((section) =>
    versionOf(section) <= version ? section.readPlace(reader) : section.start,
  ) as MoveCursor;
}

function isAtStart({ start, writePlace }: AnySection, place: unknown): boolean {
  return place === start || isWrittenAlike(writePlace, place, start);
}

export function isSamePlace(a: MoveCursor, b: MoveCursor): boolean {
  return isWrittenAlike(writeMoveCursor, a, b);
}

function isWrittenAlike<T>(write: (writer: ByteWriter, value: T) => void, a: T, b: T): boolean {
  const [one, other] = [new ByteWriter(64), new ByteWriter(64)];
  write(one, a);
  write(other, b);
  return equalBytes(one.view(), other.view());
}

/** Writes the pieces of the sections that one version has brought. */
export function writePieces(writer: ByteWriter, pieces: Pieces, version = FIRST_VERSION): void {
  for (const [name, section] of SECTION_LIST) {
    if (versionOf(section) !== version) continue;
    writer.varint(pieces[name].length);
    for (const piece of pieces[name]) section.writePiece(writer, piece);
  }
}

/** Writes the pieces of each later version that has any, after its number. */
export function writeLaterPieces(writer: ByteWriter, pieces: Pieces): void {
  for (const version of LATER_VERSIONS) {
    if (
      SECTION_LIST.some(([name, section]) => section.version === version && pieces[name].length > 0)
    )
      writePieces(writer.u8(version), pieces, version);
  }
}

/** Reads the pieces of one version, and adds them to the `known` ones. The bytes are views. Throws `MalformedError`. */
export function readPieces(reader: ByteReader, version = FIRST_VERSION, known?: Pieces): Pieces {
  return eachSection((section, name) =>
    versionOf(section) === version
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

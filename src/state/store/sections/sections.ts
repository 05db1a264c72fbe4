import { type ByteReader, ByteWriter, equalBytes } from '../../../base/bytes/index.ts';
import { readList } from '../../item/index.ts';
import { clientAnswers, requestTokens } from './client-answers.ts';
import { items } from './items.ts';
import { routerAnswers } from './router-answers.ts';
import type { ShardSection } from './section.ts';
import { transactions } from './transactions.ts';

/** Every kind of state that a shard holds, in the order in which it is copied. */
const SECTIONS = { items, clientAnswers, requestTokens, routerAnswers, transactions } as const;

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

/** Each section is given its own places and pieces only, which the type of a list cannot say. */
type AnySection = ShardSection<unknown, unknown>;

export const SECTION_LIST = Object.entries(SECTIONS) as unknown as readonly (readonly [
  SectionName,
  AnySection,
])[];

function eachSection<Value>(made: (section: AnySection, name: SectionName) => Value) {
  return Object.fromEntries(SECTION_LIST.map(([name, section]) => [name, made(section, name)]));
}

export const START = eachSection(({ start }) => start) as MoveCursor;

const ADDED = SECTION_LIST.filter(([, { isAdded }]) => isAdded);

/** A cursor begins with this byte if it has places of added sections. Otherwise it begins with 0 or 1, as in the released build. */
const WITH_ADDED = 2;

export function writeMoveCursor(writer: ByteWriter, cursor: MoveCursor): void {
  const withAdded = ADDED.some(([name, section]) => !isAtStart(section, cursor[name]));
  if (withAdded) writer.u8(WITH_ADDED);
  for (const [name, section] of SECTION_LIST) {
    if (withAdded || !section.isAdded) section.writePlace(writer, cursor[name]);
  }
}

export function readMoveCursor(reader: ByteReader): MoveCursor {
  const withAdded = reader.skip(WITH_ADDED);
  return eachSection((section) =>
    withAdded || !section.isAdded ? section.readPlace(reader) : section.start,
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

export function hasAddedPieces(pieces: Pieces): boolean {
  return ADDED.some(([name]) => pieces[name].length > 0);
}

/** Writes the pieces of the added sections, or those of the others. */
export function writePieces(writer: ByteWriter, pieces: Pieces, ofAdded: boolean): void {
  for (const [name, section] of SECTION_LIST) {
    if ((section.isAdded ?? false) !== ofAdded) continue;
    writer.varint(pieces[name].length);
    for (const piece of pieces[name]) section.writePiece(writer, piece);
  }
}

/**
 * Reads the pieces of the sections that every build knows. If these are given as `known`, it reads those of the added sections. The bytes
 * are views. Throws `MalformedError`.
 */
export function readPieces(reader: ByteReader, known?: Pieces): Pieces {
  return eachSection((section, name) => {
    const isNext = (section.isAdded ?? false) === (known !== undefined);
    return isNext ? readList(reader, () => section.readPiece(reader)) : (known?.[name] ?? []);
  }) as Pieces;
}

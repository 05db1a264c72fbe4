import { type ByteReader, ByteWriter, equalBytes } from '../../../base/bytes/index.ts';
import { type ItemId, readItemId, writeItemId } from '../attempt.ts';

// A shard is copied and purged in sections (sections/). Its record says how far that has come, by a position in each of them.

interface PositionFormat<Position> {
  /** The position before everything. */
  readonly start: Position;
  /**
   * The version of cursors and parts that brought the section. A later section is left out of them while it has nothing, so that older
   * builds can read them.
   */
  readonly version: number;
  write(writer: ByteWriter, position: Position): void;
  read(reader: ByteReader): Position;
}

export const FIRST_VERSION = 1;
/** A later version is announced by its number, in a byte that has 0 or 1 in the first version. */
export const LATER_VERSIONS = [2, 3];

export interface ItemPlace {
  /** Items from this storage key on, inclusive, are still to be read. Undefined: all were read. */
  readonly from: Uint8Array | undefined;
  /** The sequence up to which the change log was read, or that of the shard when the copy began. */
  readonly changes: number;
}

export interface ClientAnswerPlace {
  readonly generation: number;
  /** A position in the generation (retry-generation.ts). */
  readonly position: number;
}

/** Everything up to this command of this router was read. */
export interface RouterAnswerPlace {
  readonly router: number;
  readonly sequence: number;
}

const items: PositionFormat<ItemPlace> = {
  start: { from: new Uint8Array(0), changes: 0 },
  version: FIRST_VERSION,
  write(writer, { from, changes }) {
    writer.boolean(from !== undefined);
    if (from) writer.bytes(from);
    writer.varint(changes);
  },
  read: (reader) => ({
    from: reader.boolean() ? reader.bytes().slice() : undefined,
    changes: reader.varint(),
  }),
};

const clientAnswers: PositionFormat<ClientAnswerPlace> = {
  start: { generation: 0, position: 0 },
  version: FIRST_VERSION,
  write: (writer, { generation, position }) => writer.varint(generation).varint(position),
  read: (reader) => ({ generation: reader.varint(), position: reader.varint() }),
};

const routerAnswers: PositionFormat<RouterAnswerPlace> = {
  start: { router: 0, sequence: 0 },
  version: FIRST_VERSION,
  write: (writer, { router, sequence }) => writer.u64(router).varint(sequence),
  read: (reader) => ({ router: reader.u64(), sequence: reader.varint() }),
};

/** The id of the last record that was read. */
const transactions: PositionFormat<ItemId> = {
  start: { router: 0, sequence: 0, position: 0 },
  version: 2,
  write: writeItemId,
  read: readItemId,
};

/** The order is that of the stored form. */
const FORMATS = {
  items,
  clientAnswers,
  requestTokens: { ...clientAnswers, version: 2 },
  retriedCalls: { ...clientAnswers, version: 3 },
  routerAnswers,
  transactions,
} as const;

export type SectionName = keyof typeof FORMATS;
/** How far a shard was read: a position in each section. */
export type MoveCursor = { readonly [Name in SectionName]: (typeof FORMATS)[Name]['start'] };

const FORMAT_LIST = Object.entries(FORMATS) as [SectionName, PositionFormat<unknown>][];

function cursorFrom(positionIn: (format: PositionFormat<unknown>) => unknown): MoveCursor {
  const entries = FORMAT_LIST.map(([name, format]) => [name, positionIn(format)]);
  return Object.fromEntries(entries) as MoveCursor;
}

export const START = cursorFrom(({ start }) => start);

export function sectionVersion(name: SectionName): number {
  return FORMATS[name].version;
}

/** Writes the lowest version that has all positions which are not at their start. */
export function writeMoveCursor(writer: ByteWriter, cursor: MoveCursor): void {
  let version = FIRST_VERSION;
  for (const [name, format] of FORMAT_LIST)
    if (format.version > version && !isAtStart(format, cursor[name])) ({ version } = format);
  if (version > FIRST_VERSION) writer.u8(version);
  for (const [name, format] of FORMAT_LIST)
    if (format.version <= version) format.write(writer, cursor[name]);
}

export function readMoveCursor(reader: ByteReader): MoveCursor {
  const version = LATER_VERSIONS.find((later) => reader.skip(later)) ?? FIRST_VERSION;
  return cursorFrom((format) => (format.version <= version ? format.read(reader) : format.start));
}

function isAtStart({ start, write }: PositionFormat<unknown>, position: unknown): boolean {
  return position === start || isWrittenAlike(write, position, start);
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

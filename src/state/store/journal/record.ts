import { ByteReader, type ByteWriter } from '../../../base/bytes/index.ts';
import {
  CompactItem,
  EarlierLayouts,
  readStoredItem,
  type StoredItem,
  writeStoredItem,
} from '../../item/index.ts';

/**
 * One change of one item in the journal. A block of the journal, and a page that is read from it, is a sequence of these:
 *
 *     length of the rest, u32 · position · time · version · flags, u8 · size · storage key · old image · new image
 *
 * Numbers are varints, and the key has its length in front. In pages, and in blocks below the level of `compact-changes`, an image is JSON
 * behind its length, and is empty if it is not there. Otherwise the flags say which images follow, in the forms of item/codec-item.ts. A block
 * has all layouts that its records need, so that it outlives its shard and its table.
 */
export interface JournalRecord<Image = Uint8Array> {
  /** Counts the records of a segment, from 1 on. */
  readonly position: number;
  /** Milliseconds since the Unix epoch. Within a segment, it falls only after a clock was wrong by more than a minute. */
  readonly time: number;
  /** The shard's sequence number of the change (S5). In the segments of an archive, it is the timestamp. */
  readonly version: number;
  readonly existed: boolean;
  readonly exists: boolean;
  /** Whether the database itself made the change, rather than a client. */
  readonly isByService: boolean;
  /** The size of the images by DynamoDB's rules, in bytes. */
  readonly size: number;
  readonly key: Uint8Array;
  readonly oldImage: Image | undefined;
  readonly newImage: Image | undefined;
}

/** A record before it has its place in a segment. */
export type Change = Omit<JournalRecord<StoredItem>, 'position' | 'time'>;

const EXISTED = 1;
const EXISTS = 2;
const BY_SERVICE = 4;
const COMPACT_OLD = 8;
const COMPACT_NEW = 16;
const COMPACT = COMPACT_OLD | COMPACT_NEW;
/** The record contains a layout inline, to which later ones may refer. */
const HAS_LAYOUT = 32;

const NO_IMAGE = new Uint8Array(0);
/** No record has more besides its key and images, and no compact image besides its layout and values. */
const OVERHEAD_BYTES = 48;
const IMAGE_OVERHEAD_BYTES = 16;

/** An upper bound for the length of the record. */
export function recordBytesMax({ key, oldImage, newImage }: Change, isCompact: boolean): number {
  return (
    OVERHEAD_BYTES +
    key.length +
    imageBytesMax(oldImage, isCompact) +
    imageBytesMax(newImage, isCompact)
  );
}

function imageBytesMax(image: StoredItem | undefined, isCompact: boolean): number {
  if (!image || !isCompact) return image?.json.length ?? 0;
  if (!(image instanceof CompactItem)) return IMAGE_OVERHEAD_BYTES + image.json.length;
  return IMAGE_OVERHEAD_BYTES + image.layout.bytes.length + image.bytes.length - image.start;
}

/** Without the `earlier` layouts of its block, the record has JSON. */
export function writeRecord(
  writer: ByteWriter,
  position: number,
  time: number,
  change: Change,
  earlier?: EarlierLayouts,
): void {
  const { existed, exists, isByService, oldImage, newImage } = change;
  const start = writer.length;
  const images = earlier ? (oldImage ? COMPACT_OLD : 0) | (newImage ? COMPACT_NEW : 0) : 0;
  const flags =
    (existed ? EXISTED : 0) | (exists ? EXISTS : 0) | (isByService ? BY_SERVICE : 0) | images;
  const flagsAt = writer.u32(0).varint(position).varint(time).varint(change.version).length;
  writer.u8(flags).varint(change.size).bytes(change.key);
  if (earlier && images !== 0) {
    const { count } = earlier;
    if (oldImage) writeStoredItem(writer, oldImage, earlier);
    if (newImage) writeStoredItem(writer, newImage, earlier);
    if (earlier.count > count) writer.view()[flagsAt] = flags | HAS_LAYOUT;
  } else writer.bytes(oldImage?.json ?? NO_IMAGE).bytes(newImage?.json ?? NO_IMAGE);
  writer.patchU32(start, writer.length - start - 4);
}

/** Decodes a page. The bytes are views. Throws `MalformedError`. */
export function readRecords(bytes: Uint8Array): JournalRecord[] {
  const records: JournalRecord[] = [];
  for (const all = new ByteReader(bytes); all.remaining > 0; )
    records.push(readRecord(all, readJson));
  return records;
}

function readJson(reader: ByteReader): Uint8Array | undefined {
  return reader.skip(0) ? undefined : reader.bytes();
}

/** `readImage` is passed whether the flags mark the image as present. */
function readRecord<Image>(
  all: ByteReader,
  readImage: (reader: ByteReader, isAnnounced: boolean) => Image | undefined,
): JournalRecord<Image> {
  const reader = all.part(all.u32());
  const [position, time, version] = [reader.varint(), reader.varint(), reader.varint()];
  const flags = reader.u8();
  const record = {
    position,
    time,
    version,
    existed: (flags & EXISTED) !== 0,
    exists: (flags & EXISTS) !== 0,
    isByService: (flags & BY_SERVICE) !== 0,
    size: reader.varint(),
    key: reader.bytes(),
    oldImage: readImage(reader, (flags & COMPACT_OLD) !== 0),
    newImage: readImage(reader, (flags & COMPACT_NEW) !== 0),
  };
  reader.end();
  return record;
}

function readCompact(block: Uint8Array, { start }: RecordPlace, earlier: EarlierLayouts): Change {
  return readRecord(new ByteReader(block, start), (reader, isAnnounced) =>
    isAnnounced ? readStoredItem(reader, earlier) : undefined,
  );
}

/** The layouts that the first records of a block contain inline. They are views. */
export function layoutsIn(block: Uint8Array, places: readonly RecordPlace[]): EarlierLayouts {
  const earlier = new EarlierLayouts();
  for (const place of places) if (place.flags & HAS_LAYOUT) readCompact(block, place, earlier);
  return earlier;
}

/** Appends a record of a block to a page. `earlier` must have the layouts of all records before it, and gets its own. */
export function copyAsJson(
  page: ByteWriter,
  block: Uint8Array,
  place: RecordPlace,
  earlier: EarlierLayouts,
): void {
  if (place.flags & COMPACT)
    writeRecord(page, place.position, place.time, readCompact(block, place, earlier));
  else page.raw(block.subarray(place.start, place.end));
}

/** Where a record lies in its block. */
export interface RecordPlace extends Pick<JournalRecord, 'position' | 'time'> {
  readonly flags: number;
  readonly start: number;
  readonly end: number;
}

/** Finds the records of a block without decoding them. */
export function placesIn(block: Uint8Array): RecordPlace[] {
  const places: RecordPlace[] = [];
  for (const all = new ByteReader(block); all.remaining > 0; ) {
    const start = all.position;
    const reader = all.part(all.u32());
    const [position, time, _version] = [reader.varint(), reader.varint(), reader.varint()];
    places.push({ position, time, flags: reader.u8(), start, end: all.position });
  }
  return places;
}

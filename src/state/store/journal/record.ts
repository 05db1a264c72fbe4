import { ByteReader, type ByteWriter } from '../../../base/bytes/index.ts';

/**
 * One change of one item in the journal. A block of the journal, and a page that is read from it, is a sequence of these:
 *
 *     length of the rest, u32 · position · time · version · flags, u8 · size · storage key · old image · new image
 *
 * Numbers are varints. Key and images have their lengths in front, and an image that is not there is empty.
 */
export interface JournalRecord {
  /** Counts the records of a segment, from 1 on. */
  readonly position: number;
  /** Milliseconds since the Unix epoch. Within a segment, it falls only after a clock was wrong by more than a minute. */
  readonly time: number;
  /** The shard's sequence number of the change (S5). In the segments of an archive, it is the stamp. */
  readonly version: number;
  readonly existed: boolean;
  readonly exists: boolean;
  /** The database has made the change, and no client. */
  readonly isByService: boolean;
  /** The size of the images by DynamoDB's rules, in bytes. */
  readonly size: number;
  readonly key: Uint8Array;
  /** JSON, as items are stored. */
  readonly oldImage: Uint8Array | undefined;
  readonly newImage: Uint8Array | undefined;
}

/** A record before it has its place in a segment. */
export type Change = Omit<JournalRecord, 'position' | 'time'>;

const EXISTED = 1;
const EXISTS = 2;
const BY_SERVICE = 4;

const NO_IMAGE = new Uint8Array(0);
/** No record has more besides its key and images. */
const OVERHEAD_BYTES = 48;

/** An upper bound for the length of the record. */
export function roomFor({ key, oldImage, newImage }: Change): number {
  return OVERHEAD_BYTES + key.length + (oldImage?.length ?? 0) + (newImage?.length ?? 0);
}

export function writeRecord(
  writer: ByteWriter,
  position: number,
  time: number,
  change: Change,
): void {
  const { existed, exists, isByService } = change;
  const start = writer.length;
  writer
    .u32(0)
    .varint(position)
    .varint(time)
    .varint(change.version)
    .u8((existed ? EXISTED : 0) | (exists ? EXISTS : 0) | (isByService ? BY_SERVICE : 0))
    .varint(change.size)
    .bytes(change.key)
    .bytes(change.oldImage ?? NO_IMAGE)
    .bytes(change.newImage ?? NO_IMAGE);
  writer.patchU32(start, writer.length - start - 4);
}

/** The bytes are views. Throws `MalformedError`. */
export function readRecords(bytes: Uint8Array): JournalRecord[] {
  const records: JournalRecord[] = [];
  const image = (json: Uint8Array) => (json.length > 0 ? json : undefined);
  for (const all = new ByteReader(bytes); all.remaining > 0; ) {
    const reader = all.part(all.u32());
    const [position, time, version] = [reader.varint(), reader.varint(), reader.varint()];
    const flags = reader.u8();
    records.push({
      position,
      time,
      version,
      existed: (flags & EXISTED) !== 0,
      exists: (flags & EXISTS) !== 0,
      isByService: (flags & BY_SERVICE) !== 0,
      size: reader.varint(),
      key: reader.bytes(),
      oldImage: image(reader.bytes()),
      newImage: image(reader.bytes()),
    });
    reader.end();
  }
  return records;
}

/** Where a record lies in its block. */
export interface RecordPlace extends Pick<JournalRecord, 'position' | 'time'> {
  readonly start: number;
  readonly end: number;
}

/** Finds the records of a block without decoding them. */
export function placesIn(block: Uint8Array): RecordPlace[] {
  const places: RecordPlace[] = [];
  for (const all = new ByteReader(block); all.remaining > 0; ) {
    const start = all.position;
    const reader = all.part(all.u32());
    places.push({ position: reader.varint(), time: reader.varint(), start, end: all.position });
  }
  return places;
}

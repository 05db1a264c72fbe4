import { Chunk } from './chunk.ts';
import { CARRY, ENTRIES, type RecordPlace, type SegmentName, segmentSeed } from './format.ts';
import type { LiveIndex } from './live-index.ts';
import type { SegmentFiles } from './segments.ts';
import { LogDamagedError, type LogEntry } from './types.ts';

/** A record, of which the entries of [from, to) are wanted. */
interface WantedRecord extends RecordPlace {
  readonly replica: number;
  readonly from: number;
  readonly to: number;
  entries: readonly LogEntry[];
}

/** Records that one read of a segment includes. Those of other replicas in between are read as well, which is faster than a read for each. */
interface Span {
  readonly segment: number;
  readonly start: number;
  end: number;
  readonly records: WantedRecord[];
}

/**
 * The size of the buffer that is reused, in bytes. Reads of small entries fit into it, and their data is not needed after the entries
 * were copied.
 */
const MEMORY_BYTES = 256 * 1024;
/** The length of one read of a pass over the log. */
const PASS_BYTES = 2 * 1024 * 1024;
const UNREAD: readonly LogEntry[] = [];

/** Reads entries back from the disk. Segments that are being read are not reused meanwhile. */
export class EntryReader {
  readonly #files: SegmentFiles;
  readonly #live: LiveIndex;
  readonly #nameOf: (segment: number) => SegmentName;
  readonly #reading = new Set<Span>();
  /** The reusable buffer; undefined while it is in use. */
  #memory: Uint8Array | undefined;

  constructor(files: SegmentFiles, live: LiveIndex, nameOf: (segment: number) => SegmentName) {
    this.#files = files;
    this.#live = live;
    this.#nameOf = nameOf;
  }

  isReading(segment: number): boolean {
    for (const span of this.#reading) if (span.segment === segment) return true;
    return false;
  }

  /** See `WriteAheadLog.read`. */
  async read(replica: number, from: number, to: number, bytesMax: number): Promise<LogEntry[]> {
    const [span] = spansOf(this.#recordsOf(replica, from, to), bytesMax);
    if (!span) return [];
    const memory = this.#memory ?? new Uint8Array(MEMORY_BYTES);
    this.#memory = undefined;
    await this.#readSpans([span], memory);
    this.#memory = memory;
    let bytes = 0;
    return entriesIn(span.records).filter(({ data }, i) => {
      bytes += data.length;
      return i === 0 || bytes <= bytesMax;
    });
  }

  /** See `WriteAheadLog.readToEnd`. */
  async readToEnd(firsts: ReadonlyMap<number, number>): Promise<Map<number, LogEntry[]>> {
    const wanted = [...firsts].map(([replica, from]) => ({
      replica,
      records: [...this.#recordsOf(replica, from, Number.POSITIVE_INFINITY)],
    }));
    const byPlace = wanted
      .flatMap(({ records }) => records)
      .sort((a, b) => a.segment - b.segment || a.offset - b.offset);
    const spans = [...spansOf(byPlace, PASS_BYTES)];
    const longest = Math.max(0, ...spans.map(({ start, end }) => end - start));
    await this.#readSpans(spans, new Uint8Array(longest));
    return new Map(wanted.map(({ replica, records }) => [replica, entriesIn(records)]));
  }

  /** Yields the records with the entries of [from, to) in order, and none if the log does not have `from`. */
  *#recordsOf(replica: number, from: number, to: number): Generator<WantedRecord> {
    const live = this.#live.get(replica);
    if (!live || from <= live.compacted.index || from > live.last || from >= to) return;
    const { records } = live;
    for (let row = records.locate(from); row < records.size && records.first(row) < to; row++) {
      yield {
        replica,
        segment: records.segment(row),
        offset: records.offset(row),
        length: records.length(row),
        from: Math.max(from, records.first(row)),
        to: Math.min(to, records.last(row) + 1),
        entries: UNREAD,
      };
    }
  }

  /** Gives each record its entries. `memory` is used for the spans that fit into it. */
  async #readSpans(spans: readonly Span[], memory: Uint8Array): Promise<void> {
    for (const span of spans) this.#reading.add(span);
    try {
      for (const { segment, start, end, records } of spans) {
        const name = this.#nameOf(segment);
        const path = this.#files.path(name);
        const file = await this.#files.disk.open(path);
        try {
          const into = end - start <= memory.length ? memory : undefined;
          const bytes = await file.read(start, end - start, into);
          const chunk = new Chunk(bytes, start, segmentSeed(name));
          for (const record of records) record.entries = decode(chunk, record, path);
        } finally {
          await file.close();
        }
      }
    } finally {
      for (const span of spans) this.#reading.delete(span);
    }
  }
}

/** Divides records into reads of at most `bytesMax` bytes, unless a single record is longer. */
function* spansOf(records: Iterable<WantedRecord>, bytesMax: number): Generator<Span> {
  let span: Span | undefined;
  for (const record of records) {
    const { segment, offset } = record;
    const end = offset + record.length;
    if (span?.segment === segment && offset >= span.end && end - span.start <= bytesMax) {
      span.end = end;
      span.records.push(record);
      continue;
    }
    if (span) yield span;
    span = { segment, start: offset, end, records: [record] };
  }
  if (span) yield span;
}

function decode(chunk: Chunk, wanted: WantedRecord, file: string): LogEntry[] {
  const { replica, offset, length, from, to } = wanted;
  const record = chunk.record(offset, offset + length);
  const isIt = record?.replica === replica && (record.kind === ENTRIES || record.kind === CARRY);
  if (isIt && chunk.payloadHolds(record)) return chunk.entries(record, from, to);
  const reason = `a record of replica ${replica} cannot be read any more`;
  throw new LogDamagedError({ file, offset, reason, replicas: [replica] });
}

function entriesIn(records: readonly WantedRecord[]): LogEntry[] {
  return records.flatMap(({ entries }) => entries);
}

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

/** Records that one read of a file includes, with the short gaps between them. */
interface Span {
  readonly start: number;
  end: number;
  readonly records: WantedRecord[];
}

/** Reads of one segment that are in flight together. `bytes` is the sum of their lengths. */
interface Round {
  readonly segment: number;
  readonly spans: Span[];
  bytes: number;
}

/** Reading this many bytes of other replicas costs as much as another read. Among hundreds of groups, most gaps are longer. */
const GAP_BYTES_MAX = 16 * 1024;
/** Writes to the log need the same threads as these reads. */
const SPANS_MAX = 32;
/**
 * The size of the buffer that is reused, in bytes. Reads of small entries fit into it, and their data is not needed after the entries
 * were copied.
 */
const MEMORY_BYTES = 256 * 1024;
/** The size of one round of a pass over the log. */
const PASS_BYTES = 2 * 1024 * 1024;
const UNREAD: readonly LogEntry[] = [];

/** Reads entries back from the disk. Segments that are being read are not reused meanwhile. */
export class EntryReader {
  readonly #files: SegmentFiles;
  readonly #live: LiveIndex;
  readonly #nameOf: (segment: number) => SegmentName;
  readonly #reading = new Set<Round>();
  /** The reusable buffer; undefined while it is in use. */
  #memory: Uint8Array | undefined;

  constructor(files: SegmentFiles, live: LiveIndex, nameOf: (segment: number) => SegmentName) {
    this.#files = files;
    this.#live = live;
    this.#nameOf = nameOf;
  }

  isReading(segment: number): boolean {
    for (const round of this.#reading) if (round.segment === segment) return true;
    return false;
  }

  /** See `WriteAheadLog.read`. */
  async read(replica: number, from: number, to: number, bytesMax: number): Promise<LogEntry[]> {
    const [round] = roundsOf(this.#recordsOf(replica, from, to), bytesMax);
    if (!round) return [];
    if (round.bytes > MEMORY_BYTES) {
      await this.#readRounds([round], new Uint8Array(round.bytes));
    } else {
      const memory = this.#memory ?? new Uint8Array(MEMORY_BYTES);
      this.#memory = undefined;
      await this.#readRounds([round], memory);
      this.#memory = memory;
    }
    let bytes = 0;
    return entriesIn(round.spans.flatMap(({ records }) => records)).filter(({ data }, i) => {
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
    const rounds = [...roundsOf(byPlace, PASS_BYTES)];
    const largest = Math.max(0, ...rounds.map(({ bytes }) => bytes));
    await this.#readRounds(rounds, new Uint8Array(largest));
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

  /** Reads the entries of each record. Each round must fit into `memory`. */
  async #readRounds(rounds: readonly Round[], memory: Uint8Array): Promise<void> {
    for (const round of rounds) this.#reading.add(round);
    try {
      for (const round of rounds) await this.#readRound(round, memory);
    } finally {
      for (const round of rounds) this.#reading.delete(round);
    }
  }

  async #readRound({ segment, spans }: Round, memory: Uint8Array): Promise<void> {
    const name = this.#nameOf(segment);
    const [path, seed] = [this.#files.path(name), segmentSeed(name)];
    const file = await this.#files.disk.open(path);
    let used = 0;
    const reads = spans.map(async ({ start, end, records }) => {
      const into = memory.subarray(used, used + end - start);
      used += into.length;
      const chunk = new Chunk(await file.read(start, into.length, into), start, seed);
      for (const record of records) record.entries = decode(chunk, record, path);
    });
    // The file must stay open until all reads have finished, even if one of them has failed.
    await Promise.allSettled(reads);
    await file.close();
    await Promise.all(reads);
  }
}

/** Divides records into rounds of at most `bytesMax` bytes, unless a single record is longer. */
function* roundsOf(records: Iterable<WantedRecord>, bytesMax: number): Generator<Round> {
  let round: Round | undefined;
  for (const record of records) {
    if (round?.segment === record.segment && addTo(round, record, bytesMax)) continue;
    if (round) yield round;
    round = { segment: record.segment, spans: [spanOf(record)], bytes: record.length };
  }
  if (round) yield round;
}

/** Returns false if the round is full. */
function addTo(round: Round, record: WantedRecord, bytesMax: number): boolean {
  const last = round.spans.at(-1) as Span;
  const gap = record.offset - last.end;
  const isNear = gap >= 0 && gap <= GAP_BYTES_MAX;
  const bytes = record.length + (isNear ? gap : 0);
  if (round.bytes + bytes > bytesMax || (!isNear && round.spans.length === SPANS_MAX)) return false;
  round.bytes += bytes;
  if (isNear) {
    last.end += bytes;
    last.records.push(record);
  } else {
    round.spans.push(spanOf(record));
  }
  return true;
}

function spanOf(record: WantedRecord): Span {
  return { start: record.offset, end: record.offset + record.length, records: [record] };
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

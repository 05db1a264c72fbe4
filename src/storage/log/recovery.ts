import { InvariantError } from '../../base/invariant/index.ts';
import type { Disk } from '../../base/ports/index.ts';
import { parseSegmentFile, type SegmentName, segmentFile } from './format.ts';
import type { LiveIndex } from './live-index.ts';
import { Replay } from './replay.ts';
import { type DamagedBatch, SegmentReader } from './segment-reader.ts';
import type { LogDamage, RecoveredReplica } from './types.ts';

// A start that meets a bad batch has to tell two cases apart. A crash may have torn the last write, which is harmless, since nothing in
// it was acknowledged. Or the disk may have damaged a batch that was durable. The obvious solution, to end the log at the first bad
// checksum, treats both alike. In the second case the replicas would silently forget votes and entries, and could help to elect two
// leaders in one term, or a leader that lacks a committed entry.
//
// The log has only one write in flight at a time, and numbers its batches. A valid batch therefore proves that all batches before it
// were once complete. So recovery searches on after a bad batch. If batch 41 is bad and nothing valid follows, it counts as an
// unfinished write. If batch 42 is found, 41 was damaged (L2). Old batches in a reused file cannot mislead the search, because the
// checksums of each segment have a seed of their own (format.ts). Damage to the very last batch looks like an unfinished write, and is
// treated as one.
//
// Missing and shortened files count as damage, too. Recovery repairs nothing, but reads on to find out whose records are lost. If only
// one batch is bad and its headers are readable, they name the replicas concerned. If it is not known what is missing, every replica of
// the node is concerned. The caller puts these replicas into quarantine, where they count for no majority.

/** The generation of the first segment of a log. Generations increase by one from there. */
export const FIRST_GENERATION = 1;
/** The minimum length of the first segment, in bytes, unless segments are shorter. */
export const FIRST_SEGMENT_BYTES = 64 * 1024;

/** The content of a directory of segments. */
export interface RecoveredLog {
  /** The replicas whose logs are intact. */
  readonly replicas: Map<number, RecoveredReplica>;
  readonly damage: readonly LogDamage[];
  /** The index of all replicas, including damaged ones. */
  readonly live: LiveIndex;
  /** The segments that have batches, oldest first. The last one continues at `end`. Empty if the log is new. */
  readonly segments: readonly SegmentName[];
  readonly end: number;
  /** The position of a write that the last process did not complete. It was never acknowledged. */
  readonly torn: { readonly file: string; readonly offset: number } | undefined;
  /** The sequence number of the next batch. */
  readonly sequence: number;
  /** The segments without a batch. They come after the others. */
  readonly unused: readonly SegmentName[];
}

/** Reads all batches of the directory in the order of their sequence numbers, and reports damage in the result. It changes no file. */
export async function recover(disk: Disk, directory: string): Promise<RecoveredLog> {
  const names: SegmentName[] = [];
  for (const file of await disk.list(directory)) {
    const name = parseSegmentFile(file);
    if (name) names.push(name);
  }
  names.sort((a, b) => a.generation - b.generation);
  return new Recovery(disk, directory).run(names);
}

/** The position at the end of a segment where the next batch was expected, and the readable part of what is there. */
interface Suspect {
  readonly file: string;
  readonly offset: number;
  readonly batch: DamagedBatch | undefined;
  readonly name: SegmentName;
}

class Recovery {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #replay = new Replay();
  /** The sequence number of the next batch; undefined before the first one. */
  #sequence: number | undefined;
  #suspect: Suspect | undefined;
  #torn: { readonly file: string; readonly offset: number } | undefined;
  #active = -1;
  #end = 0;
  /**
   * The length that the last segment with a batch must have, according to that batch. Before there is one, it is the minimum length
   * of a first segment.
   */
  #fileBytes = FIRST_SEGMENT_BYTES;
  /** The first segment without a batch, if it is too short. */
  #short: { readonly file: string; readonly size: number } | undefined;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  async run(names: readonly SegmentName[]): Promise<RecoveredLog> {
    for (const [i, name] of names.entries()) {
      const before = names[i - 1];
      if (before && before.generation + 1 !== name.generation) this.#noticeGap(before, name);
      const reader = await SegmentReader.open(this.#disk, this.#directory, name);
      try {
        if (await this.#segment(reader, name)) this.#active = i;
        else this.#noticeShort(reader);
      } finally {
        await reader.close();
      }
    }
    const [first] = names;
    if (first && this.#active === -1) this.#noticeUnused(first);
    const oldest = first ? this.#path(first) : this.#directory;
    return {
      ...this.#replay.finish(oldest),
      live: this.#replay.live,
      segments: names.slice(0, this.#active + 1),
      end: this.#end,
      torn: this.#torn,
      sequence: this.#sequence ?? 1,
      unused: names.slice(this.#active + 1),
    };
  }

  /** Reads a segment. Returns false if it has no batch. */
  async #segment(reader: SegmentReader, name: SegmentName): Promise<boolean> {
    let offset = 0;
    let fileBytes = 0;
    for (;;) {
      let batch = await reader.batch(offset);
      if (!batch || (this.#sequence !== undefined && batch.sequence !== this.#sequence)) {
        const readable = batch ? undefined : await reader.damagedBatch(offset);
        const suspect = { file: reader.path, offset, batch: readable, name };
        const later = batch ?? (await reader.find(offset));
        if (!later) {
          // In an unused segment, no batch was expected.
          if (offset > 0) this.#suspect = suspect;
          if (!batch && (await reader.isBegun(offset))) {
            this.#torn = { file: reader.path, offset };
          }
          break;
        }
        this.#noticeHole(offset === 0 && this.#suspect ? this.#suspect : suspect, later.sequence);
        batch = await reader.batch(later.offset);
        if (!batch) throw new InvariantError(`${reader.path} changes while it is read`);
      }
      for (const record of batch.records) this.#replay.apply(batch.chunk, record, name);
      this.#sequence = batch.sequence + 1;
      offset = batch.next;
      fileBytes = batch.fileBytes;
    }
    if (offset === 0) return false;
    this.#end = offset;
    this.#fileBytes = fileBytes;
    this.#short = undefined;
    if (reader.size < fileBytes) {
      const reason = `only ${reader.size} of ${fileBytes} bytes are there`;
      this.#replay.damaged({ file: reader.path, offset, reason, replicas: undefined });
    }
    return true;
  }

  /** Reports that the batch `found` follows, although batch `#sequence` should come first. */
  #noticeHole({ file, offset, batch, name }: Suspect, found: number): void {
    this.#torn = undefined;
    const expected = this.#sequence;
    const reason = `batch ${expected ?? 'one'} is bad although batch ${found} after it is not`;
    if (batch && batch.sequence === (expected ?? found - 1) && batch.sequence + 1 === found) {
      for (const record of batch.records) this.#replay.apply(batch.chunk, record, name);
      const replicas = [...new Set(batch.damaged.map(({ replica }) => replica))];
      this.#replay.damaged({ file, offset, reason, replicas });
    } else {
      this.#replay.damaged({ file, offset, reason, replicas: undefined });
    }
  }

  /** Reports that files are missing between these two, since generations increase by one. */
  #noticeGap(before: SegmentName, after: SegmentName): void {
    const reason = `no segment stands between it and ${segmentFile(after)}`;
    const file = this.#path(before);
    this.#replay.damaged({ file, offset: this.#end, reason, replicas: undefined });
  }

  /**
   * Checks the length of a segment without a batch. Each file has its full length before the next one is started. If a file is
   * shorter than both of its neighbours, it was truncated. If the next one has no batch either, the end of the log was lost with
   * it.
   */
  #noticeShort({ path, size }: SegmentReader): void {
    if (this.#short && this.#short.size < size) {
      const reason = `only ${this.#short.size} of ${this.#fileBytes} bytes are there`;
      this.#replay.damaged({ file: this.#short.file, offset: 0, reason, replicas: undefined });
      this.#short = undefined;
    } else if (size < this.#fileBytes) this.#short ??= { file: path, size };
  }

  /** Reports damage if no segment has a batch and the first one is not of the first generation. Only a new log has no batches. */
  #noticeUnused(first: SegmentName): void {
    if (first.generation === FIRST_GENERATION) return;
    const reason = 'no batch is in it, and the segments before it are gone';
    this.#replay.damaged({ file: this.#path(first), offset: 0, reason, replicas: undefined });
  }

  #path(name: SegmentName): string {
    return `${this.#directory}/${segmentFile(name)}`;
  }
}

// Length: one class owns the queue, the batch in flight and the segments, since each of them decides when the others may change.
import { InvariantError, invariant } from '../../base/invariant/index.ts';
import { type Buggify, DiskError, NEVER } from '../../base/ports/index.ts';
import { AppendValidator } from './append-validator.ts';
import { BatchWriter } from './batch-writer.ts';
import { type RelocatedRecord, readForRelocation, relocatedBytes, stillLive } from './carry.ts';
import { EntryReader } from './entry-reader.ts';
import { Erasure } from './erasure.ts';
import {
  aligned,
  BATCH_HEADER_BYTES,
  HARD_STATE_BYTES,
  RANGE_BYTES,
  RECORD_HEADER_BYTES,
  type SegmentName,
} from './format.ts';
import type { LiveIndex } from './live-index.ts';
import { type LogOptions, SEGMENT_BYTES } from './options.ts';
import { encode, indexDurableStep, type Queued, WrittenRecords } from './queued.ts';
import { FIRST_GENERATION, type RecoveredLog } from './recovery.ts';
import type { SegmentSupply } from './segment-supply.ts';
import type { OpenSegment, SegmentFiles } from './segments.ts';
import {
  type LogAppend,
  type LogDamage,
  LogDamagedError,
  type LogEntry,
  type LogHardState,
} from './types.ts';

const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** Startup reads all segments, and replays the entries that the engine lacks. More are kept only for followers that are behind. */
const SEGMENTS_MAX = 2;
/**
 * At most this fraction of a segment is carried forward so that the segment can be reused. More would cost more than the space is
 * worth. If only replicas that stopped need the segment, more is carried, in steps of this size.
 */
const CARRY_DIVISOR = 16;
/**
 * If there is no next segment, this fraction of the last one is kept as a reserve. One half is for votes: thousands of them, each in
 * a batch of 512 bytes. The other half is for the first entries of new leaders.
 */
const RESERVE_DIVISOR = 4;

/** The segments in which the log continues. */
export interface OpenSegments {
  /** Oldest first. The last one is `active`. */
  readonly segments: SegmentName[];
  readonly active: OpenSegment;
  readonly supply: SegmentSupply;
}

/**
 * The write-ahead log of a node. `flush` writes everything that is queued as one batch. At most one batch is in flight. When it is
 * durable, its `done` callbacks run in order, and the next batch has everything that was queued meanwhile.
 *
 * A batch goes through these steps:
 *
 * 1. `append`, `trim` and `remove` put records into `#queue`.
 * 2. `#startBatch` moves them to `#writing`, and records that are carried forward from `#toCarry` to `#carrying`.
 * 3. If the batch fits into the active segment, it is written there. Otherwise, it goes to the spare segment. If there is none
 *    yet, `#waitsForSegment` is true until there is.
 * 4. If the disk refuses the write because it is full, the batch stays in `#refused`, and `tick` tries again.
 * 5. `#written` updates the index, calls `done`, and starts the next batch.
 *
 * Independently of this, `#tend` changes the segments, one change at a time (`#tending`). It reuses or deletes the oldest segment
 * if nothing in it is needed, reads the few records that keep it (`#toCarry`), and makes a spare segment.
 */
export class WriteAheadLog {
  readonly #options: LogOptions;
  readonly #files: SegmentFiles;
  readonly #segmentBytes: number;
  readonly #segmentsMax: number;
  readonly #batchBytesMax: number;
  /** The maximum size of the records that are carried forward at a time, in bytes. */
  readonly #carriedBytesMax: number;
  readonly #buggify: Buggify;
  readonly #live: LiveIndex;
  readonly #reader: EntryReader;
  readonly #supply: SegmentSupply;
  readonly #tails = new AppendValidator();
  readonly #writer = new BatchWriter();
  /** The replicas that stopped, so that they are not flushed any more. */
  readonly #left = new Set<number>();
  /** Oldest first. The last one is `#active`. */
  readonly #segments: SegmentName[];
  #active: OpenSegment;
  #offset: number;
  #sequence: number;
  #writtenBytes = 0;
  #queue: Queued[] = [];
  #queuedBytes = 0;
  #writing: readonly Queued[] | undefined;
  /** Records that were read from the oldest segment, for the next batch. */
  #toCarry: readonly RelocatedRecord[] | undefined;
  /** The carried records in the batch that is being written. */
  #carrying: readonly RelocatedRecord[] = [];
  /** The batch that is being written, if the file system is so full that it refuses writes even to existing files. */
  #refused: Uint8Array | undefined;
  #waitsForSegment = false;
  #isMaintaining = false;
  #isDiskTight = false;
  #erasure: Erasure | undefined;
  #state: 'open' | 'closing' | 'dead' = 'open';
  /** Set by `halt`, until the files are closed. */
  #isHalted = false;
  #whenIdle: (() => void)[] = [];

  /** Use `openLog` instead. */
  constructor(
    files: SegmentFiles,
    recovered: RecoveredLog,
    { segments, active, supply }: OpenSegments,
    options: LogOptions,
  ) {
    this.#options = options;
    this.#files = files;
    this.#segmentBytes = options.segmentBytes ?? SEGMENT_BYTES;
    this.#segmentsMax = options.segmentsMax ?? SEGMENTS_MAX;
    this.#buggify = options.buggify ?? NEVER;
    this.#batchBytesMax = Math.min(
      options.batchBytesMax ?? BATCH_BYTES_MAX,
      this.#segmentBytes / 2,
    );
    this.#carriedBytesMax = this.#segmentBytes / CARRY_DIVISOR;
    this.#live = recovered.live;
    for (const [replica, { compacted, last }] of recovered.replicas) {
      this.#tails.set(replica, compacted.index, last);
    }
    invariant(
      segments.at(-1)?.generation === active.name.generation,
      'the active segment is not the last',
    );
    this.#segments = segments;
    this.#active = active;
    this.#offset = recovered.end;
    this.#sequence = recovered.sequence;
    this.#supply = supply;
    const nameOf = (segment: number) =>
      this.#segments.find(({ generation }) => generation === segment) as SegmentName;
    this.#reader = new EntryReader(files, this.#live, nameOf);
    this.#leaveBehind(recovered.damage);
    this.#maintainSegments();
  }

  /** The size of the records that wait for the next write, in bytes. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Whether a write is in flight. */
  get inFlight(): boolean {
    return this.#writing !== undefined;
  }

  /** The number of the next batch that will be durable. It does not change while that batch is being written. */
  get writes(): number {
    return this.#sequence;
  }

  /** The size of all completed writes, in bytes. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  /** The length of a segment, in bytes. The first segment of a new node is shorter. */
  get segmentBytes(): number {
    return this.#segmentBytes;
  }

  get directory(): string {
    return this.#files.directory;
  }

  /** The number of segments, with the spare ones and one that is being made or discarded, and without the short one that a log begins with. */
  get wholeSegments(): number {
    const names = [...this.#segments, ...this.#supply.spareNames];
    const whole = names.filter(({ generation }) => generation !== FIRST_GENERATION);
    return whole.length + Number(this.#supply.isInTransit);
  }

  /** The number of segments that have a part of the log. The spare ones are not counted. */
  get liveSegments(): number {
    return this.#segments.length;
  }

  /** The paths of all segments that the log needs, and whether it has each of them open. */
  get files(): ReadonlyMap<string, boolean> {
    const open = [this.#active.name, ...this.#supply.spareNames];
    const names = [...this.#segments, ...open];
    return new Map(names.map((name) => [this.#files.path(name), open.includes(name)]));
  }

  /**
   * Whether there is free space besides the reserve. If the disk is full or slow, there may not be. Then entries must be refused (L4),
   * but hard states can still be written. It becomes true again without a restart, when a segment is reused or `tick` finds free space on
   * the disk.
   */
  get hasRoom(): boolean {
    return this.#hasRoomFor(0, 1 / RESERVE_DIVISOR);
  }

  /** Whether this many bytes fit into the half of the reserve that is not for votes. */
  hasReserveFor(bytes: number): boolean {
    return this.#hasRoomFor(bytes, 1 / (2 * RESERVE_DIVISOR));
  }

  /** Whether there is a next segment or no space for one. On a busy disk, a new log needs some seconds to make it. */
  get isPrepared(): boolean {
    return this.#supply.hasSpare || this.cannotGrow;
  }

  /** Whether entries are refused until an old segment can be reused or the disk has free space. */
  get isFull(): boolean {
    return this.cannotGrow && !this.hasRoom;
  }

  /** Whether no new file can be created. When disk space is low, the log alternates between two segments. */
  get cannotGrow(): boolean {
    if (this.#supply.isDiskFull) return true;
    return (this.#isDiskTight || this.#supply.isAtReserve) && !this.#needsFile;
  }

  /** Whether the log needs another segment to continue. */
  get #needsFile(): boolean {
    return this.#segments.length <= 1 || this.#waitsForSegment;
  }

  /** Whether there is space for this many bytes. The part `spared` of the last segment must remain free. */
  #hasRoomFor(bytes: number, spared: number): boolean {
    if (this.#refused || this.#isHalted) return false;
    const { capacity } = this.#active;
    const left = capacity - this.#offset - this.#queuedBytes;
    return this.#supply.hasSpare || left - bytes > capacity * spared;
  }

  /**
   * Must be called a few times a second, since a disk that was full may have free space again. While `isDiskTight`, others need the
   * free space that is left, and the log releases as much as it can.
   */
  tick(isDiskTight = false): void {
    const isChanged = isDiskTight !== this.#isDiskTight;
    this.#isDiskTight = isDiskTight;
    if (isChanged && this.#state === 'open') this.#maintainSegments();
    // Trims free a segment only when they are written.
    if (this.cannotGrow || this.#erasure) this.flush();
    if (this.#state !== 'open' || !(this.#supply.isDiskFull || this.#supply.isAtReserve)) {
      this.#sendRefused();
      return;
    }
    this.#supply.look().then(
      (hasRoom) => {
        this.#sendRefused();
        if (hasRoom) this.#maintainSegments();
      },
      (error: unknown) => this.#die(error),
    );
  }

  /**
   * Queues one step of a replica's log. `done` is called when the step is durable, and never if the log fails before. The data of
   * the entries must not change until then.
   */
  append(replica: number, step: LogAppend, done: () => void): void {
    const bytes = this.#tails.append(replica, step);
    if (bytes > this.#segmentBytes / 2) {
      throw new RangeError(`replica ${replica}: ${bytes} bytes do not fit into a segment`);
    }
    this.#enqueue({ kind: 'step', replica, step, bytes, done });
  }

  /** Marks all entries of a replica up to this position as not needed any more. This is written with the next batch. */
  trim(replica: number, index: number, term: number): void {
    if (!this.#tails.trim(replica, index)) return;
    const position = { index, term };
    this.#enqueue({ kind: 'trim', replica, position, bytes: RECORD_HEADER_BYTES });
  }

  /** Marks everything of a replica as not needed any more. This is written with the next batch. */
  remove(replica: number): void {
    this.#left.delete(replica);
    if (!this.#tails.remove(replica)) return;
    this.#enqueue({ kind: 'remove', replica, bytes: RECORD_HEADER_BYTES });
  }

  /**
   * Must be called for a replica that has stopped, so that it is not flushed and trimmed any more, but that the next start needs.
   * From then on, its records are carried forward, whatever their size is.
   */
  leave(replica: number): void {
    this.#left.add(replica);
  }

  /**
   * Reads durable entries of a replica in order, from index `from` on and before `to`. It returns as many as one round of
   * reads gives, with at most `bytesMax` bytes, but at least one. It returns none if the log does not have `from`. Entries may have been
   * replaced during the read, so the caller must compare terms.
   *
   * Rejects with {@link LogDamagedError} if the entries fail their checksums.
   */
  read(replica: number, from: number, to: number, bytesMax: number): Promise<readonly LogEntry[]> {
    return this.#reader.read(replica, from, to, bytesMax);
  }

  /**
   * Reads all durable entries of several replicas, each from the given index on, in one pass over the log. The records of all replicas are
   * interleaved, so that `read` would take a read for nearly each of them. Rejects like `read`.
   */
  readToEnd(firsts: ReadonlyMap<number, number>): Promise<Map<number, LogEntry[]>> {
    return this.#reader.readToEnd(firsts);
  }

  /** The size of the hard state and of the needed entries of a replica, in bytes. */
  liveBytes(replica: number): number {
    return HARD_STATE_BYTES + (this.#live.get(replica)?.bytes ?? 0);
  }

  /** The durable term and vote of a replica. */
  durableHardState(replica: number): LogHardState | undefined {
    return this.#live.get(replica)?.hardState;
  }

  /** The term of a replica's durable entry; undefined if there is none. */
  durableTermAt(replica: number, index: number): number | undefined {
    return this.#live.get(replica)?.termAt(index);
  }

  /** Starts to write everything that is queued. If a write is in flight, the next one follows by itself. */
  flush(): void {
    const isDue = this.#queue.length > 0 || this.#toCarry !== undefined || this.#leavesSegment;
    if (this.#writing === undefined && isDue && this.#state !== 'dead') this.#startBatch();
  }

  /**
   * Returns an index above 0 if the replica must be flushed and trimmed up to that index (L3). This is the case if it keeps any
   * segment in use besides the newest `segmentsMax`, or the oldest one while there is no space for another. The log itself
   * carries entries forward that cannot be flushed.
   */
  pinnedThrough(replica: number): number {
    const surplus = Math.max(this.#segments.length - this.#segmentsMax, this.cannotGrow ? 1 : 0);
    const usual = surplus > 0 ? this.#segments[surplus]?.generation : undefined;
    const kept = Math.max(usual ?? 0, this.#erasure?.firstClean ?? 0);
    return kept > 0 ? (this.#live.get(replica)?.lastBefore(kept) ?? 0) : 0;
  }

  /**
   * Begins to delete every file with entries that were durable before this call (L7). `pinnedThrough` asks the replicas to trim them. It
   * needs ticks, and room for a new segment. {@link endErasing} must follow.
   */
  beginErasing(): void {
    this.#erasure = new Erasure();
    this.#maintainSegments();
  }

  /** Whether those files are gone, durably. */
  get isErased(): boolean {
    const oldest = this.#segments[0] as SegmentName;
    return !this.#isMaintaining && (this.#erasure?.isClean(oldest.generation) ?? false);
  }

  /** From now on, segments are reused again. */
  endErasing(): void {
    this.#erasure = undefined;
  }

  /** Whether the next batch begins a segment because of an erasure. It is written even if it has no records. */
  get #leavesSegment(): boolean {
    const leaves = this.#erasure?.leaves(this.#active.name.generation) ?? false;
    return leaves && this.#supply.hasSpare && this.#state === 'open';
  }

  /** Ends all writing for good, since the files are lost (L6). No further `done` is called, and the log has no room from now on. */
  halt(): void {
    this.#isHalted = true;
    this.#state = 'dead';
    this.#queue = [];
    this.#queuedBytes = 0;
    if (this.#writing) this.#options.writeTimes?.end();
    this.#writing = undefined;
    this.#notifyIdle();
  }

  /** Writes everything that is queued and closes the files. If the disk is full, the rest is dropped. It was never durable. */
  async close(): Promise<void> {
    if (this.#state === 'open') this.#state = 'closing';
    this.flush();
    while (this.#state === 'closing' && !this.#isStuck && (this.#isBusy || this.#isMaintaining)) {
      await new Promise<void>((resolve) => this.#whenIdle.push(resolve));
    }
    if (this.#state === 'dead' && !this.#isHalted) return;
    this.#state = 'dead';
    this.#isHalted = false;
    await this.#active.file.close();
    await this.#supply.close();
  }

  get #isBusy(): boolean {
    return this.#writing !== undefined || this.#queue.length > 0;
  }

  get #isStuck(): boolean {
    const waits = this.#waitsForSegment && this.#supply.isDiskFull && !this.#isMaintaining;
    return waits || this.#refused !== undefined;
  }

  /**
   * Marks the records of damaged replicas as not needed, so that the next start does not report them again. These replicas start
   * with an empty log.
   */
  #leaveBehind(damage: readonly LogDamage[]): void {
    if (damage.length === 0) return;
    const bytes = RECORD_HEADER_BYTES;
    const isAnybodys = damage.some(({ replicas }) => replicas === undefined);
    if (isAnybodys) this.#enqueue({ kind: 'void', replica: 0, bytes });
    for (const replica of new Set(damage.flatMap(({ replicas }) => replicas ?? []))) {
      this.#enqueue({ kind: 'remove', replica, bytes });
    }
    this.flush();
  }

  #enqueue(queued: Queued): void {
    if (this.#state !== 'open') {
      if (this.#state === 'closing') throw new InvariantError('the log is closing');
      return; // The log has failed. What is not durable now never will be, and no `done` is called (L1).
    }
    this.#queue.push(queued);
    this.#queuedBytes += queued.bytes;
  }

  #startBatch(): void {
    // No other batch is being written, so the index is up to date.
    this.#carrying = this.#toCarry ? stillLive(this.#live, this.#toCarry) : [];
    this.#toCarry = undefined;
    const carried = relocatedBytes(this.#carrying);
    let bytes = 0;
    let count = 0;
    for (const queued of this.#queue) {
      // One record may fill half of a segment, and so may one step.
      if (carried > this.#carriedBytesMax) break;
      const isFull = bytes + queued.bytes > this.#batchBytesMax;
      if (count > 0 && (isFull || this.#buggify('log: one step a batch'))) break;
      bytes += queued.bytes;
      count++;
    }
    const leaves = this.#leavesSegment;
    if (count === 0 && this.#carrying.length === 0 && !leaves) return;
    // Old entries reach a newer segment, so that the erasure begins again.
    if (this.#carrying.length > 0 && this.#erasure) this.#erasure.firstClean = undefined;
    this.#writing = count === this.#queue.length ? this.#queue : this.#queue.slice(0, count);
    this.#queue = count === this.#queue.length ? [] : this.#queue.slice(count);
    this.#queuedBytes -= bytes;
    invariant(
      this.#queue.length > 0 || this.#queuedBytes === 0,
      'an empty queue of the log has a size',
    );
    bytes += carried;
    if (!leaves && this.#offset + aligned(BATCH_HEADER_BYTES + bytes) <= this.#active.capacity) {
      this.#write(bytes, false);
    } else if (this.#supply.hasSpare) {
      this.#switchSegment();
    } else {
      this.#waitsForSegment = true;
      this.#maintainSegments();
    }
  }

  /** Continues in the spare segment. Its first batch begins with the state of every replica. */
  #switchSegment(): void {
    const full = this.#active;
    this.#active = this.#supply.take();
    // Recovery orders the segments by their generations.
    invariant(this.#active.name.generation > full.name.generation, 'the next segment is not newer');
    this.#offset = 0;
    this.#segments.push(this.#active.name);
    full.file.close().catch((error: unknown) => this.#die(error));
    let bytes = this.#live.size * (RANGE_BYTES + HARD_STATE_BYTES) + relocatedBytes(this.#carrying);
    for (const queued of this.#writing ?? []) bytes += queued.bytes;
    if (aligned(BATCH_HEADER_BYTES + bytes) > this.#active.capacity) {
      throw new InvariantError(`a batch of ${bytes} bytes does not fit into a segment`);
    }
    this.#write(bytes, true);
    this.#maintainSegments();
  }

  #write(bytes: number, head: boolean): void {
    const writer = this.#writer;
    writer.begin(this.#active.seed, bytes);
    if (head) {
      for (const [replica, { compacted, last, hardState }] of this.#live.replicas()) {
        writer.range(replica, compacted, last);
        writer.hardState(replica, hardState);
      }
    }
    for (const { replica, entries } of this.#carrying) writer.carry(replica, entries);
    for (const queued of this.#writing ?? []) encode(writer, queued);
    const { name, capacity } = this.#active;
    this.#send(writer.finish(name.generation, this.#sequence, capacity, this.#offset));
  }

  /**
   * Writes a batch. Since the file already has its full length, this needs no free space, except on file systems that never write in
   * place. If such a file system is full, the same bytes are written again later. They are written completely, so that data which an
   * earlier attempt left in a cache is not mistaken for durable. Any other failure is fatal (L1).
   */
  #send(batch: Uint8Array): void {
    invariant(
      this.#offset === aligned(this.#offset),
      'a batch would share a sector with a durable one',
    );
    invariant(
      this.#offset + batch.length <= this.#active.capacity,
      'a batch ends beyond its segment',
    );
    this.#options.writeTimes?.begin();
    this.#active.file.write(this.#offset, batch).then(
      () => this.#written(),
      (error: unknown) => {
        if (!(error instanceof DiskError) || error.code !== 'full') return this.#die(error);
        this.#options.writeTimes?.end();
        this.#refused = batch;
        this.#notifyIdle();
      },
    );
  }

  #sendRefused(): void {
    const batch = this.#refused;
    if (!batch || this.#state !== 'open') return;
    this.#refused = undefined;
    this.#send(batch);
  }

  #written(): void {
    if (this.#state === 'dead') return;
    this.#options.writeTimes?.end();
    const written = this.#writing;
    invariant(written, 'the log has completed a write that was not in flight');
    const offset = this.#offset;
    const { length, placed } = this.#writer;
    this.#writing = undefined;
    this.#sequence++;
    this.#offset += length;
    this.#writtenBytes += length;
    const records = new WrittenRecords(placed, this.#active.name.generation, offset);
    for (const { replica, entries } of this.#carrying) {
      const live = this.#live.ensure(replica);
      records.forEach(entries, (first, count, term, place) =>
        live.carry(first, count, term, place),
      );
    }
    this.#carrying = [];
    for (const queued of written) indexDurableStep(this.#live, queued, records);
    // The next write starts before the callbacks run, so that the disk does not wait for them.
    this.flush();
    for (const queued of written) if (queued.kind === 'step') queued.done();
    this.#maintainSegments();
    this.#notifyIdle();
  }

  /** Keeps a spare segment ready and releases the oldest segments, one change at a time. Writing continues meanwhile. */
  #maintainSegments(): void {
    if (this.#isMaintaining || this.#state === 'dead') return;
    if (this.#erasure && this.#carrying.length === 0)
      this.#erasure.firstClean ??= this.#supply.nextGeneration;
    const work = this.#nextChange();
    if (!work) return;
    this.#isMaintaining = true;
    work().then(
      () => {
        this.#isMaintaining = false;
        if (this.#state === 'dead') return;
        if (this.#waitsForSegment && this.#supply.hasSpare) {
          this.#waitsForSegment = false;
          this.#switchSegment();
        }
        if (this.#toCarry) this.flush();
        this.#maintainSegments();
        this.#notifyIdle();
      },
      (error: unknown) => this.#die(error),
    );
  }

  #nextChange(): (() => Promise<void>) | undefined {
    const oldest = this.#segments[0] as SegmentName;
    const { generation } = oldest;
    // When the first batch of the next segment is durable, it has the state of all replicas.
    const replaced = this.#segments.length > 2 || (this.#segments.length === 2 && this.#offset > 0);
    if (replaced && !this.#live.holds(generation) && !this.#reader.isReading(generation)) {
      invariant(
        generation !== this.#active.name.generation,
        'the active segment would be released',
      );
      this.#segments.shift();
      if (this.#erasure) return () => this.#supply.discard(oldest);
      return () => this.#supply.letGo(oldest, this.#isDiskTight);
    }
    if (replaced && this.#shouldCarry(generation)) {
      return async () => {
        const [reader, live, bytesMax] = [this.#reader, this.#live, this.#carriedBytesMax];
        this.#toCarry = await readForRelocation(reader, live, generation, bytesMax);
      };
    }
    if (this.isPrepared) return undefined;
    if (this.#state === 'closing' && !this.#waitsForSegment) return undefined;
    // The file should be ready when a little more than half of the active segment is used. A node without replicas has no writes that
    // it could delay, and waits for the file before it joins.
    const isUrgent = (done: number) =>
      this.#live.size === 0 || this.#offset / this.#active.capacity > 1 / 16 + done / 2;
    const isNeeded = () => this.#waitsForSegment || this.#state === 'open';
    return () => this.#supply.make(isNeeded, isUrgent, this.#needsFile);
  }

  /**
   * Whether the records that pin the oldest segment should be carried forward. Their replicas had time to be flushed while a whole
   * segment was written, and only little is left.
   */
  #shouldCarry(oldest: number): boolean {
    if (this.#state !== 'open' || this.#toCarry || this.#carrying.length > 0) return false;
    const isLong = this.#segments.length > this.#segmentsMax + 1 && !this.#erasure;
    if (!isLong && !this.isFull) return false;
    const bytes = this.#live.bytesIn(oldest);
    if (bytes === 0) return false;
    if (bytes > this.#carriedBytesMax) return this.#supply.hasSpare && this.#isLeft(oldest);
    return this.#supply.hasSpare || 2 * bytes < this.#active.capacity - this.#offset;
  }

  /** Whether only stopped replicas pin the segment. Their records are never trimmed, so waiting does not help. */
  #isLeft(segment: number): boolean {
    if (this.#left.size === 0) return false;
    return this.#live.pinning(segment).every((replica) => this.#left.has(replica));
  }

  #die(error: unknown): void {
    if (this.#state === 'dead') return;
    this.#state = 'dead';
    this.#queue = [];
    this.#notifyIdle();
    this.#options.onFatal(error instanceof Error ? error : new DiskError('failed', String(error)));
  }

  #notifyIdle(): void {
    if (this.#whenIdle.length === 0) return;
    for (const resolve of this.#whenIdle.splice(0)) resolve();
  }
}

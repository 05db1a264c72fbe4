import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import { CLOCK_ERROR_MS, CLOCK_SKEW_MS, fromMs } from '../../../base/ports/index.ts';

// A restore to a point in time takes exactly the changes with timestamps up to it, from all groups (P5). The leader's time of day alone
// would be a bad timestamp. If the next leader's clock is a little behind, a later write to an item would sort before an earlier one,
// and a restore would bring back the wrong value. A counter would keep the order, but would name no time.
//
// A hybrid clock does both. A write to an archived table gets the time in its entry, or the last timestamp plus one if that is more. If
// the last timestamp is 5000 and an entry has the time 4000, its change gets 5001, and the clock counts on until the time has caught
// up. The order also crosses groups, since the clock is raised to timestamps from elsewhere: the newest one that a router has seen, the
// one on which the votes of a transaction have agreed, and the one that arrives with a moving shard.
//
// The weakness of such a clock is that it only goes forward. One entry that is dated next year would keep the timestamps there for a
// year, and would spread to other groups. So the clock notes as `misdated` when it issues a timestamp that is far ahead of the time, or
// while the time is uncertain. Such timestamps still order changes, but are not offered as times to restore to (P17). A clock that is
// ahead by more than `CLOCK_ERROR_MS` can be rewound. That breaks the order, so the archiver asks for it only after it has begun a new
// archive.

/**
 * The time of day carried by the entries of a group, and the hybrid clock that orders the changes of archived tables (P5). Times are
 * in milliseconds since the Unix epoch, and timestamps in microseconds.
 */
export class GroupClock {
  /** Whether the group has the level at which it recovers from wrong clocks. Below it, every time is trusted. */
  readonly #distrusts: () => boolean;
  #time = 0;
  #isCertain = true;
  #timestamp = 0;
  #misdated = 0;
  #passed = 0;

  constructor(distrusts: () => boolean) {
    this.#distrusts = distrusts;
  }

  /** The time in the newest entry that had one. 0: none had. */
  get time(): number {
    return this.#time;
  }

  /**
   * No change of an archived table has a higher timestamp, and every later write or prepare gets a higher one, unless the clock is rewound.
   * 0: the group never had such a table.
   */
  get stamp(): number {
    return this.#timestamp;
  }

  /** The time as a timestamp. 0: it is not certain. */
  get present(): number {
    return this.#isCertain ? fromMs(this.#time) : 0;
  }

  /** The newest timestamp that keeps the order of its change, but does not say when it was made (P17). 0: there was none. */
  get misdated(): number {
    return this.#misdated;
  }

  /** The time from which the clock has last gone back. If it was behind then, later records are younger than their dates. 0: it never has. */
  get passed(): number {
    return this.#passed;
  }

  set(time: number, isCertain: boolean): void {
    if (this.#time - time > CLOCK_ERROR_MS && this.#distrusts()) this.#passed = this.#time;
    this.#time = time;
    this.#isCertain = isCertain;
  }

  /** The time of a record that follows one of this time. It falls only if that one was dated by a wrong clock (Y1). */
  timeAfter(last: number): number {
    return last <= this.#time || this.isWrong(last) ? this.#time : last;
  }

  /** Whether a stored time can only come from a clock that was ahead. */
  isWrong(time: number): boolean {
    return time - this.#time > CLOCK_ERROR_MS && this.#isCertain && this.#distrusts();
  }

  nextTimestamp(): number {
    this.#timestamp = Math.max(this.#timestamp + 1, this.present);
    if (!this.#isCertain || (this.#isAhead(this.#timestamp, CLOCK_SKEW_MS) && this.#distrusts()))
      this.#misdated = this.#timestamp;
    return this.#timestamp;
  }

  /**
   * The timestamp of a commit whose votes have agreed on this one. If some were given before a rewind, the commit gets a new timestamp.
   * Otherwise transactions would carry the wrong time from group to group for ever.
   */
  commitTimestamp(agreed: number): number {
    const isFromBefore =
      agreed > this.#timestamp + fromMs(CLOCK_ERROR_MS) && this.#isAhead(agreed, CLOCK_ERROR_MS);
    if (isFromBefore && this.#distrusts()) {
      this.#misdated = this.nextTimestamp();
      return this.#misdated;
    }
    this.raise(agreed);
    return agreed;
  }

  raise(least: number): void {
    this.#timestamp = Math.max(this.#timestamp, least);
  }

  /** Brings a timestamp that a wrong clock has left in the future back to the present. No archive may rely on the timestamps before. */
  rewind(): void {
    if (!this.#isCertain || !this.#isAhead(this.#timestamp, CLOCK_ERROR_MS)) return;
    this.#timestamp = fromMs(this.#time);
    this.#misdated = 0;
  }

  /**
   * The fields that were added at level 5. They are omitted while they have their initial values, so that the format of lower levels
   * is unchanged.
   */
  get doubts(): readonly number[] {
    const hasNone = this.#isCertain && this.#misdated === 0 && this.#passed === 0;
    return hasNone ? [] : [Number(this.#isCertain), this.#misdated, this.#passed];
  }

  /** Writes everything but the time. */
  write(writer: ByteWriter): ByteWriter {
    writer.u64(this.#timestamp);
    for (const number of this.doubts) writer.u64(number);
    return writer;
  }

  read(time: number, reader: ByteReader | undefined): void {
    this.#time = time;
    this.#timestamp = reader?.remaining ? reader.u64() : 0;
    this.#isCertain = !reader?.remaining || reader.u64() === 1;
    this.#misdated = reader?.remaining ? reader.u64() : 0;
    this.#passed = reader?.remaining ? reader.u64() : 0;
  }

  #isAhead(stamp: number, byMs: number): boolean {
    return stamp > fromMs(this.#time + byMs);
  }
}

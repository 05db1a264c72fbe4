import type { ByteReader, ByteWriter } from '../../base/bytes/index.ts';
import { ELECTION_TICKS, TICK_MS } from '../../base/timing/index.ts';

// A failed link to a leader should be noticed sooner than by Raft's election timeout, and a slow or lossy link may never run into that
// timeout. A short fixed timeout would not do. Distance, a stalled event loop and a large message all delay a response as well, so that
// a busy cluster would keep replacing healthy leaders. A link is therefore judged by two separate signals.
//
// Silence shows that it has failed. A link in use that delivers no byte for half a second is suspect (R11). Silence is counted in
// ticks, so that a node does not blame its peer for a stall of its own. A peer gets more time if distance, its own reported stalls or a
// network that is slow as a whole explain its round trips. Loss on this link alone earns it none. Each probe also says whether its
// sender is suspicious, which reveals a cut in one direction to the side that still receives.
//
// Round trips show that a link is slow. An average would be dominated by one long stall, and a median would hide loss that hits only
// some packets. So the longest round trip of each 200 ms is kept, and the link is as slow as the fourth slowest of the last sixteen.
// One stall then does not count, and steady trouble does. node/hosting/link-health.ts compares the result with other links.
//
// These verdicts only decide who leads and who is asked. A wrong one costs an election, and never a write.

/** A probe is piggybacked on an outgoing frame if the last probe is at least this old. */
const INTERVAL_MS = 50;
/** A link is watched for this many ticks of the node after it has carried something that clients may wait for. */
const WATCHED_TICKS = 10;
/** A watched link is suspect after this many ticks without data, plus one for each step of its round trips. Busy and distant peers get more time. */
const SILENT_TICKS = 5;
/** TCP soon stops sending when it gets no acknowledgements. The silence that the peer reported last therefore counts, too, up to this many ticks. */
const PEER_SILENT_TICKS_MAX = 3;
const TRIP_MS_PER_TICK = 25;

/** A probe can wait for two turns of an event loop in each direction. */
export const TURNS_PER_TRIP = 4;
/** The fastest time, against which queueing is measured, rises by this much with each tick. A route or a disk may become slower for good. */
export const BASELINE_RISE_MS = 0.01;
/** A longer time between two ticks is a stall of the event loop. It is remembered, and fades by this factor with each tick. */
const TICK_MS_MAX = 120;
const STALL_FADE = 0.98;

/**
 * The longest round trip of each slot counts. One stall of a process therefore fills one or two slots, however long it was. A sudden delay
 * that no stall explains is a retransmission, and fills a slot for each step of its length, since a lossy link yields few measurements.
 */
const SLOT_MS = 200;
const RETRANSMISSION_STEP_MS = 120;
const SLOTS = 16;
/** A link is as slow as the fourth slowest of its slots. */
const SLOW_SLOTS = 4;
/** A link with two retransmissions in this time is lossy, and its typical delay is at least that of one. A much longer silence was a cut. */
const LOSS = { memoryMs: 30_000, delayMs: 250, cutMs: 1_000 };
/** On a low-bandwidth link, this much data delays the probes behind it by tens of milliseconds. */
const LARGE_BYTES = 32 * 1024;

const IS_WATCHED = 1;
const HAS_RECEIVE_TIMEOUT = 2;
const HAS_ECHO = 4;
const HAS_OTHERS = 8;
/** The upper half of the flags has the whole ticks for which the sender has received nothing. */
const SILENCE_SHIFT = 4;

/** The round trips of one link in the last seconds, in milliseconds. They include the time in which either process did not read its socket. */
export interface RoundTrips {
  readonly fastestMs: number;
  readonly slowMs: number;
  /** The part of `slowMs` that only probes behind large messages have seen. */
  readonly queuedMs: number;
  /** The delay to be expected from loss, also between two retransmissions. */
  readonly lossMs: number;
  /** How much the peer's links to other nodes are delayed. Undefined if it has none to compare with. */
  readonly peerDelayMs: number | undefined;
}

/** Twice the milliseconds of a round trip, plus 1 if it was queued. Objects would cost a node with many links much more to read. */
type Slot = number;

function slotOf(ms: number, isQueued: boolean): Slot {
  return 2 * ms + Number(isQueued);
}

function msOf(slot: Slot): number {
  return Math.floor(slot / 2);
}

/**
 * Measures the round trips of a link, and notices that it has failed in either direction. That takes half a second, or a second if the
 * peer has just stalled (R11).
 *
 * Each probe echoes one of the peer's and says for how long that was held, as in RTCP. It therefore needs no frame of its own,
 * unless a watched link has had none for a tick. Any byte counts as a sign of life, since a probe may wait behind megabytes on a
 * low-bandwidth link.
 *
 *     flags, u8 · time of the sender · its longest recent stall · if there is an echo: its time · for how long it was held · if known: the delay to others
 */
export class LinkProbe {
  /** The value of `peerDelayMs` at the other end. */
  ownDelayMs: number | undefined;
  readonly #origin: number;
  /** The longest round trip of each slot, oldest first. */
  readonly #slots: Slot[] = [];
  /** When the last large message was sent or received, and when the first later probe returned. */
  #large: { readonly at: number; drainedAt?: number } | undefined;
  #slotEndsAt = Number.NEGATIVE_INFINITY;
  #fastestMs = Number.POSITIVE_INFINITY;
  #baselineMs = Number.POSITIVE_INFINITY;
  #lastTripMs: number | undefined;
  #retransmittedAt = Number.NEGATIVE_INFINITY;
  #lossyUntil = Number.NEGATIVE_INFINITY;
  #peerDelayMs: number | undefined;
  #sentAt = Number.NEGATIVE_INFINITY;
  /** The oldest probe without an echo, which is the one that has waited longest. */
  #unechoed: { readonly time: number; readonly receivedAt: number } | undefined;
  #tickedAt: number;
  #stallMs = 0;
  #peerStallMs = 0;
  #watchedTicks = 0;
  #peerWatchesTicks = 0;
  #silentTicks = 0;
  #peerSilentTicks = 0;
  #hasReceiveTimeout = false;
  #peerHasReceiveTimeout = false;

  constructor(now: number) {
    this.#origin = now;
    this.#tickedAt = now;
  }

  /** Whether this node receives nothing from the peer, or the peer has reported the same about this node. */
  get isSuspect(): boolean {
    return this.#hasReceiveTimeout || this.#peerHasReceiveTimeout;
  }

  get hasTrips(): boolean {
    return this.#slots.length >= SLOW_SLOTS;
  }

  /** Undefined until there are enough measurements. */
  get trips(): RoundTrips | undefined {
    if (!this.hasTrips) return undefined;
    const slowMs = slowOf(this.#slots, true);
    const queuedMs = this.#large ? slowMs - slowOf(this.#slots, false) : 0;
    const lossMs = this.#tickedAt < this.#lossyUntil ? LOSS.delayMs : 0;
    return { fastestMs: this.#fastestMs, slowMs, queuedMs, lossMs, peerDelayMs: this.#peerDelayMs };
  }

  /** The time by which the last round trip was longer than the fastest recent one. Undefined if there was none recently. */
  get queueingMs(): number | undefined {
    const tripMs = this.#lastTripMs;
    if (tripMs === undefined || this.#tickedAt > this.#slotEndsAt + SLOT_MS) return undefined;
    return tripMs - this.#baselineMs;
  }

  /** Must be called with the size of what is sent or received. */
  onTransfer(bytes: number, now: number): void {
    if (bytes >= LARGE_BYTES) this.#large = { at: now };
  }

  /** The link was quiet, and the probe has had no ticks. That time is neither a stall nor silence. */
  resume(now: number): void {
    this.#tickedAt = now;
    this.#unechoed = undefined;
    this.#stallMs = 0;
    this.#peerStallMs = 0;
    this.#silentTicks = 0;
    this.#peerSilentTicks = 0;
    this.#watchedTicks = 0;
    this.#peerWatchesTicks = 0;
  }

  watch(): void {
    this.#watchedTicks = WATCHED_TICKS;
  }

  onData(): void {
    this.#silentTicks = 0;
    this.#hasReceiveTimeout = false;
  }

  /** Must be called with each tick of the node, for which a stall of its own counts as one (R10). Returns whether a frame must leave. */
  tick(now: number, lateMs: number): boolean {
    this.#stallMs = Math.max(lateMs, STALL_FADE * this.#stallMs);
    this.#tickedAt = now;
    this.#baselineMs += BASELINE_RISE_MS;
    if (this.#watchedTicks <= 0 && this.#peerWatchesTicks <= 0) return false;
    // The peer expects probes until one of them says that the watch has ended.
    if (--this.#watchedTicks === 0) this.#sentAt = Number.NEGATIVE_INFINITY;
    this.#peerWatchesTicks--;
    const silentTicks = ++this.#silentTicks + this.#peerSilentTicks;
    // A peer that has just stalled for a whole tick may be overloaded. Its rarer stalls are several times as long, and no reason to replace it.
    const leastTicks = this.#peerStallMs >= TICK_MS ? ELECTION_TICKS : SILENT_TICKS;
    if (silentTicks >= leastTicks && !this.#hasReceiveTimeout) {
      const extraTicks = Math.floor(this.#allowanceMs / TRIP_MS_PER_TICK);
      this.#hasReceiveTimeout = silentTicks >= SILENT_TICKS + extraTicks;
      if (this.#hasReceiveTimeout) this.#sentAt = Number.NEGATIVE_INFINITY;
    }
    return this.isDue(now);
  }

  /** The part of the round trips that distance, a busy peer or a slow network as a whole explains. Loss on this link alone earns no more time. */
  get #allowanceMs(): number {
    const othersMs = this.ownDelayMs ?? Number.POSITIVE_INFINITY;
    const explainedMs = this.#fastestMs + othersMs + TURNS_PER_TRIP * this.#peerStallMs;
    const { slowMs = 0, lossMs = 0 } = this.trips ?? {};
    return Math.min(Math.max(slowMs, lossMs), explainedMs);
  }

  /** Sockets are read before the tick that reports a stall. */
  #ownStallMs(now: number): number {
    return Math.max(this.#stallMs, now - this.#tickedAt - TICK_MS_MAX);
  }

  isDue(now: number): boolean {
    return now - this.#sentAt >= INTERVAL_MS;
  }

  write(writer: ByteWriter, now: number): void {
    const [echo, delayMs] = [this.#unechoed, this.ownDelayMs];
    this.#sentAt = now;
    this.#unechoed = undefined;
    const state =
      (this.#watchedTicks > 0 ? IS_WATCHED : 0) |
      (this.#hasReceiveTimeout ? HAS_RECEIVE_TIMEOUT : 0);
    const silence = Math.min(Math.max(0, this.#silentTicks - 1), PEER_SILENT_TICKS_MAX);
    writer.u8(
      state |
        (silence << SILENCE_SHIFT) |
        (echo ? HAS_ECHO : 0) |
        (delayMs === undefined ? 0 : HAS_OTHERS),
    );
    writer.varint(wholeMs(now - this.#origin)).varint(wholeMs(this.#ownStallMs(now)));
    if (echo) writer.varint(echo.time).varint(wholeMs(now - echo.receivedAt));
    if (delayMs !== undefined) writer.varint(wholeMs(delayMs));
  }

  read(reader: ByteReader, now: number): void {
    const flags = reader.u8();
    const time = reader.varint();
    this.#peerStallMs = reader.varint();
    this.#unechoed ??= { time, receivedAt: now };
    this.#peerHasReceiveTimeout = (flags & HAS_RECEIVE_TIMEOUT) !== 0;
    this.#peerSilentTicks = flags >> SILENCE_SHIFT;
    this.#peerWatchesTicks = flags & IS_WATCHED ? WATCHED_TICKS : 0;
    if (flags & HAS_ECHO) {
      const sentAt = this.#origin + reader.varint();
      const large = this.#large;
      if (large && sentAt >= large.at) large.drainedAt ??= now;
      const isQueued = large !== undefined && sentAt <= (large.drainedAt ?? now);
      this.#record(wholeMs(now - sentAt - reader.varint()), isQueued, now);
    }
    this.#peerDelayMs = flags & HAS_OTHERS ? reader.varint() : undefined;
  }

  #record(tripMs: number, isQueued: boolean, now: number): void {
    const slots = this.#slots;
    this.#fastestMs = Math.min(this.#fastestMs, tripMs);
    this.#baselineMs = Math.min(this.#baselineMs, tripMs);
    const stallsMs = TURNS_PER_TRIP * Math.max(this.#ownStallMs(now), this.#peerStallMs);
    const increaseMs = tripMs - (this.#lastTripMs ?? tripMs) - stallsMs;
    this.#lastTripMs = tripMs;
    if (!isQueued && increaseMs > RETRANSMISSION_STEP_MS && increaseMs < LOSS.cutMs) {
      this.#lossyUntil = this.#retransmittedAt + LOSS.memoryMs;
      this.#retransmittedAt = now;
    }
    if (now < this.#slotEndsAt) {
      const last = slots.pop();
      slots.push(last !== undefined && msOf(last) > tripMs ? last : slotOf(tripMs, isQueued));
    } else {
      this.#slotEndsAt = now + SLOT_MS;
      slots.push(slotOf(tripMs, isQueued));
    }
    for (let step = 1; step < SLOW_SLOTS && step * RETRANSMISSION_STEP_MS < increaseMs; step++)
      slots.push(slotOf(tripMs - step * RETRANSMISSION_STEP_MS, isQueued));
    while (slots.length > SLOTS) slots.shift();
  }
}

const LONGEST = new Float64Array(SLOW_SLOTS);

/** Selects the last of the `SLOW_SLOTS` longest trips, or 0. It does not sort, since it runs for every link several times a second. */
function slowOf(slots: readonly Slot[], withQueued: boolean): number {
  LONGEST.fill(0);
  for (const slot of slots) {
    let rest = withQueued || slot % 2 === 0 ? msOf(slot) : 0;
    if (rest <= (LONGEST[SLOW_SLOTS - 1] as number)) continue;
    for (let i = 0; i < SLOW_SLOTS; i++) {
      const held = LONGEST[i] as number;
      LONGEST[i] = Math.max(held, rest);
      rest = Math.min(held, rest);
    }
  }
  return LONGEST[SLOW_SLOTS - 1] as number;
}

function wholeMs(ms: number): number {
  return Math.max(0, Math.round(ms));
}

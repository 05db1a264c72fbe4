import type { ByteReader, ByteWriter } from '../../base/bytes/index.ts';
import { KEEP_ALIVE_MS, LINK_SILENCE_MS, LINK_TIMEOUT_MS } from '../../base/timing/index.ts';

const IS_NEEDED = 1;
const IS_NEEDED_BY_PEER = 2;
const IS_LOOKOUT = 4;

/**
 * The agreement of two nodes on whether their link is quiet (R13). It is quiet while neither of them needs it. At first both do, and
 * they exchange no message about it until that changes.
 *
 * Each message repeats what the sender believes about the receiver, who corrects it. It also says for how long the sender has sent
 * nothing. The receiver can thus tell a quiet peer from one that was frozen, or whose frames were held up (S9).
 *
 *     flags, u8 · the milliseconds since the sender's last frame
 */
export class QuietAgreement {
  #isNeeded = true;
  #isNeededByPeer = true;
  #isLookout = false;
  #isPeerLookout = false;
  #isInUse = false;
  #sentAt: number;
  #receivedAt: number;
  /** The long pauses in the data since the last complete frame. */
  #pausedMs = 0;

  constructor(now: number) {
    this.#sentAt = now;
    this.#receivedAt = now;
  }

  get isQuiet(): boolean {
    return !this.#isNeeded && !this.#isNeededByPeer;
  }

  get receivedAt(): number {
    return this.#receivedAt;
  }

  get isPeerLookout(): boolean {
    return this.#isPeerLookout;
  }

  /** Returns whether this is news, which the peer must be told. */
  set(isNeeded: boolean, isLookout = this.#isLookout): boolean {
    if (isNeeded === this.#isNeeded && isLookout === this.#isLookout) return false;
    this.#isNeeded = isNeeded;
    this.#isLookout = isLookout;
    this.#isInUse = true;
    return true;
  }

  /** Whether a frame that begins now must begin with this message. On a link that is not quiet, a keep-alive is due then, too. */
  isDue(now: number): boolean {
    return this.#isInUse && now - this.#sentAt >= KEEP_ALIVE_MS / 2;
  }

  onSent(now: number): void {
    this.#sentAt = now;
  }

  onData(now: number): void {
    if (this.#isInUse && now - this.#receivedAt > LINK_SILENCE_MS)
      this.#pausedMs += now - this.#receivedAt;
    this.#receivedAt = now;
  }

  /**
   * Must be called once for each frame, before any other message of it is handled. Returns whether the frame is so late that a link with
   * keep-alives would have been closed before it.
   */
  isStale(): boolean {
    const pausedMs = this.#pausedMs;
    this.#pausedMs = 0;
    return pausedMs > LINK_TIMEOUT_MS;
  }

  write(writer: ByteWriter, now: number): void {
    const needs = (this.#isNeeded ? IS_NEEDED : 0) | (this.#isNeededByPeer ? IS_NEEDED_BY_PEER : 0);
    writer.u8(needs | (this.#isLookout ? IS_LOOKOUT : 0)).varint(Math.round(now - this.#sentAt));
  }

  /** Returns whether the peer must get an answer: it has woken the link, or is mistaken about this side. */
  read(reader: ByteReader): boolean {
    const flags = reader.u8();
    const wasQuiet = this.isQuiet;
    this.#pausedMs = Math.max(0, this.#pausedMs - reader.varint());
    this.#isInUse = true;
    this.#isNeededByPeer = (flags & IS_NEEDED) !== 0;
    this.#isPeerLookout = (flags & IS_LOOKOUT) !== 0;
    const isMistaken = ((flags & IS_NEEDED_BY_PEER) !== 0) !== this.#isNeeded;
    return isMistaken || (wasQuiet && !this.isQuiet);
  }
}

/** A node from which nothing has arrived for this many milliseconds. */
export interface OverdueNode {
  readonly name: string;
  readonly silentMs: number;
}

export function writeOverdue(writer: ByteWriter, nodes: readonly OverdueNode[]): void {
  for (const { name, silentMs } of nodes) writer.text(name).varint(Math.round(silentMs));
}

export function readOverdue(reader: ByteReader): OverdueNode[] {
  const nodes: OverdueNode[] = [];
  while (reader.remaining > 0) nodes.push({ name: reader.text(), silentMs: reader.varint() });
  return nodes;
}

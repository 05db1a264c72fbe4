import type { Clock } from '../../base/ports/index.ts';
import type { Link } from './link.ts';

/** The maximum number of frames sent in one turn, besides the urgent ones. A node with at most this many peers holds nothing back. */
export const FRAMES_PER_TURN = 8;
/** A message that has waited this long is sent in the next turn, however small its frame is. */
export const HOLD_MS_MAX = 10;

type QueuedLink = Pick<Link, 'queued' | 'queuedAt' | 'isUrgent' | 'flush'>;

/**
 * Decides which frames are sent at the end of a turn.
 *
 * A frame costs both nodes as much as a third of a whole read, and with many peers most frames of a turn would have a single
 * message. So only the fullest ones are sent, and the others wait for the next turn. On an idle node that turn follows at once. A
 * busy node first reads its sockets, which adds messages to the frames that wait. No timer is involved, and a node never sleeps
 * while it has something to send.
 */
export class SendQueue {
  readonly #clock: Pick<Clock, 'monotonic' | 'endOfTurn'>;
  readonly #askForTurn: () => void;
  #isAsking = false;

  /** After `askForTurn`, {@link flush} must be called again. */
  constructor(clock: Pick<Clock, 'monotonic' | 'endOfTurn'>, askForTurn: () => void) {
    this.#clock = clock;
    this.#askForTurn = askForTurn;
  }

  flush(links: Iterable<QueuedLink>): void {
    const due: QueuedLink[] = [];
    for (const link of links) if (link.queued > 0) due.push(link);
    for (const link of due.length > FRAMES_PER_TURN ? this.#choose(due) : due) link.flush();
  }

  #choose(due: readonly QueuedLink[]): readonly QueuedLink[] {
    const overdueAt = this.#clock.monotonic() - HOLD_MS_MAX;
    const urgent: QueuedLink[] = [];
    const others: QueuedLink[] = [];
    for (const link of due)
      (link.isUrgent || link.queuedAt <= overdueAt ? urgent : others).push(link);
    others.sort((a, b) => b.queued - a.queued || a.queuedAt - b.queuedAt);
    if (others.length > FRAMES_PER_TURN) this.#goOn();
    return urgent.concat(others.slice(0, FRAMES_PER_TURN));
  }

  /** A request for another turn has no effect while this one ends, so it is made afterwards. */
  #goOn(): void {
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.#clock.endOfTurn(() => {
      this.#isAsking = false;
      this.#askForTurn();
    });
  }
}

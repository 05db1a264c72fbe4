import type { Clock } from '../../../base/ports/index.ts';
import type { WriteAheadLog } from '../../../storage/log/index.ts';
import { ApplySlice, type Priorities, type Replica } from '../../group/index.ts';

/**
 * Writes and messages are held back for the disk for at most this long, so that a disk that stalls does not stop the whole node.
 * Milliseconds.
 */
const HOLD_MS_MAX = 1;

export interface TurnOptions {
  readonly clock: Clock;
  readonly log: WriteAheadLog;
  readonly priorities: Priorities;
  /** Called with replicas that may have applied entries. */
  readonly afterApply: (replicas: readonly Replica[]) => void;
  /** Sends the messages that were collected for the other nodes. */
  readonly flushPeers: () => void;
}

/**
 * Ends a turn: everything that a turn of the event loop brought, for all groups of the node, becomes one write to the log and one frame to
 * each peer. Entries are applied while the disk writes.
 *
 * While a write is in flight, everything new is held back until it has ended. It could not be written earlier, and one frame with
 * everything costs both nodes much less than one frame for each turn. For the same reason, two turns are taken together: under load each of
 * them brings something, and on an idle node the second one follows at once.
 */
export class Turn {
  readonly #options: TurnOptions;
  readonly #due = new Set<Replica>();
  readonly #ends = () => this.#end();
  readonly #endsHold = () => this.#endHold();
  /** The last slice, if it has left work for the next turn. */
  #unfinished: ApplySlice | undefined;
  #armed = false;
  #held = false;
  #limited = false;

  constructor(options: TurnOptions) {
    this.#options = options;
  }

  schedule(replica: Replica): void {
    this.#due.add(replica);
    this.arm();
  }

  arm(): void {
    if (this.#armed || (this.#held && this.#options.log.inFlight)) return;
    this.#armed = true;
    this.#options.clock.endOfTurn(this.#ends, 2);
  }

  #end(): void {
    if (this.#options.log.inFlight) this.#hold();
    else this.#run();
  }

  #hold(): void {
    this.#armed = false;
    this.#held = true;
    if (this.#limited) return;
    this.#limited = true;
    // Timers run before the sockets are read. On a busy processor the write has usually ended by now, and more has arrived.
    const { clock } = this.#options;
    clock.after(HOLD_MS_MAX, () => clock.endOfTurn(this.#endsHold));
  }

  #endHold(): void {
    this.#limited = false;
    if (this.#held && !this.#armed) this.#run();
  }

  #apply(due: readonly Replica[]): void {
    const [first] = due;
    if (!first) return;
    const slice = new ApplySlice(this.#options.clock, first.state.work, this.#unfinished);
    let served = 0;
    for (const replica of due) {
      if (!slice.isOver) served++;
      replica.applyCommitted(slice);
    }
    slice.end();
    this.#unfinished = slice.isOver && this.#due.size > 0 ? slice : undefined;
    if (!slice.isOver) return;
    // Replicas that were not served in this turn come first in the next one.
    for (const replica of due.slice(0, served))
      if (this.#due.delete(replica)) this.#due.add(replica);
  }

  #run(): void {
    this.#held = false;
    // Messages that are queued from here on leave with this turn. A replica that asks for more work needs another turn.
    this.#armed = true;
    const due = [...this.#due];
    this.#due.clear();
    const { log, priorities } = this.#options;
    let writers = 0;
    for (const replica of due) {
      const { queuedBytes } = log;
      replica.collect();
      if (log.queuedBytes > queuedBytes) writers++;
    }
    priorities.countTurn(writers);
    log.flush();
    this.#apply(due);
    if (due.length > 0) this.#options.afterApply(due);
    this.#options.flushPeers();
    this.#armed = false;
    if (this.#due.size > 0) this.arm();
  }
}

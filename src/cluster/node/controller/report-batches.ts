import type { Buggify, Clock } from '../../../base/ports/index.ts';
import {
  type ControllerCommand,
  type ControllerReply,
  outcomeAt,
} from '../../../state/controller/index.ts';

/** Reports wait only while this many proposals of reports are in flight. That is enough for the shards of a new table in a small cluster. */
const PROPOSALS_MAX = 8;
/** The length of the JSON of a batch, unless its first report is longer. That makes a few hundred reports, which take about a millisecond. */
const BATCH_LENGTH = 16 * 1024;
/** Further reports are refused, and their senders retry. */
const WAITING_LENGTH_MAX = 1024 * BATCH_LENGTH;
/** The time for which the simulator lets reports gather, in milliseconds. */
const GATHER_MS = 20;

type Reply = (reply: ControllerReply) => void;

interface Waiting {
  readonly report: ControllerCommand;
  readonly length: number;
  readonly reply: Reply;
}

export interface BatchOptions {
  readonly clock: Clock;
  readonly buggify: Buggify;
  /** Returns the reason why the controller cannot apply a command. */
  readonly mistakeIn: (command: ControllerCommand) => string | undefined;
  /** Calls `reply` exactly once, and not within the call. */
  readonly propose: (command: ControllerCommand, reply: Reply) => void;
}

/**
 * Proposes the reports of shards, groups and nodes on the controller's leader. Those of one turn, and those that have to wait,
 * are proposed together, the oldest first, so that a thousand reports make a few maps and no long turn (C17).
 */
export class ReportBatches {
  readonly #options: BatchOptions;
  /** By their kinds, in the order of the turns of those. */
  readonly #waiting = new Map<string, Waiting[]>();
  #waitingLength = 0;
  #inFlight = 0;
  #isGathering = false;

  constructor(options: BatchOptions) {
    this.#options = options;
  }

  add(report: ControllerCommand, reply: Reply): void {
    const { length } = JSON.stringify(report);
    if (this.#waitingLength > WAITING_LENGTH_MAX) {
      reply({ kind: 'unavailable' });
      return;
    }
    this.#waiting.getOrInsert(report.kind, []).push({ report, length, reply });
    this.#waitingLength += length;
    if (this.#isGathering) return;
    this.#isGathering = true;
    const end = () => {
      this.#isGathering = false;
      this.#proposeWaiting();
    };
    const { clock, buggify } = this.#options;
    if (buggify('controller: reports are gathered')) clock.after(GATHER_MS, end);
    else clock.endOfTurn(end);
  }

  #proposeWaiting(): void {
    while (!this.#isGathering && this.#inFlight < PROPOSALS_MAX && this.#waiting.size > 0)
      this.#propose(this.#nextBatch());
  }

  #nextBatch(): readonly Waiting[] {
    const [kind, all] = this.#waiting.entries().next().value as [string, Waiting[]];
    let [count, length] = [0, 0];
    for (const one of all) {
      if (count > 0 && length + one.length > BATCH_LENGTH) break;
      [count, length] = [count + 1, length + one.length];
    }
    const batch = all.splice(0, count);
    this.#waitingLength -= length;
    this.#waiting.delete(kind);
    if (all.length > 0) this.#waiting.set(kind, all);
    return batch;
  }

  #propose(batch: readonly Waiting[]): void {
    const command = commandOf(batch.map(({ report }) => report));
    const reason = this.#options.mistakeIn(command);
    if (reason !== undefined) {
      // Only the report with the mistake is refused.
      if (batch.length > 1) for (const one of batch) this.#propose([one]);
      else batch[0]?.reply({ kind: 'outcome', outcome: { kind: 'refused', reason } });
      return;
    }
    this.#inFlight++;
    this.#options.propose(command, (all) => {
      this.#inFlight--;
      for (const [at, { reply }] of batch.entries())
        reply(all.kind === 'outcome' ? { ...all, outcome: outcomeAt(all.outcome, at) } : all);
      this.#proposeWaiting();
    });
  }
}

/** A batch has the latest time among its reports. */
function commandOf(commands: readonly ControllerCommand[]): ControllerCommand {
  if (commands.length === 1) return commands[0] as ControllerCommand;
  const times = commands.flatMap(({ time }) => time ?? []);
  return { kind: 'batch', commands, ...(times.length > 0 && { time: Math.max(...times) }) };
}

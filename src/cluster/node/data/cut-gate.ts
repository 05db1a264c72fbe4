import { readU32 } from '../../../base/bytes/index.ts';
import type { Clock, Timer } from '../../../base/ports/index.ts';
import type { CutShardsCommand, DataCommand } from '../../../state/store/index.ts';
import type { Replica } from '../../group/index.ts';

/** The maximum time for which writes wait for a cut. If they resume before it is taken, the cut is void and is tried again. */
const HOLD_MS_MAX = 500;

interface Hold {
  readonly replica: Replica;
  readonly cut: number;
  readonly tables: ReadonlySet<number>;
  readonly waiting: (() => void)[];
  readonly timer: Timer;
}

/**
 * Holds the writes of a backup's tables back between the two commands of its cut, so that a busy table can be cut at all (P2). Only
 * liveness depends on it: the state machine notices every change in between, such as those of a new leader.
 */
export class CutGate {
  readonly #clock: Clock;
  #holds: readonly Hold[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isClosed(): boolean {
    return this.#holds.length > 0;
  }

  /** Returns true if the command has to wait. `goOn` is then called when it may try again. */
  holds(replica: Replica, command: DataCommand, goOn: () => void): boolean {
    const tables = tablesOf(command);
    const hold = this.#holds.find(
      (one) => one.replica === replica && tables.some((table) => one.tables.has(table)),
    );
    hold?.waiting.push(goOn);
    return hold !== undefined;
  }

  /** Must be called when the command has been appended to the log. */
  appended(replica: Replica, { step, cut, tables }: CutShardsCommand): void {
    const known = this.#holds.find((one) => one.replica === replica && one.cut === cut);
    if (known && step !== 'open') this.#release(known);
    if (known || step !== 'open') return;
    const hold: Hold = {
      replica,
      cut,
      tables: new Set(tables.map(({ table }) => table)),
      waiting: [],
      timer: this.#clock.after(HOLD_MS_MAX, () => this.#release(hold)),
    };
    this.#holds = [...this.#holds, hold];
  }

  #release(hold: Hold): void {
    hold.timer.cancel();
    this.#holds = this.#holds.filter((one) => one !== hold);
    for (const goOn of hold.waiting) goOn();
  }
}

/** The tables in which a command may change or lock items. */
function tablesOf(command: DataCommand): readonly number[] {
  switch (command.kind) {
    case 'write':
      return [readU32(command.key, 0)];
    case 'write-batch':
      return command.members.map(({ key }) => readU32(key, 0));
    case 'prepare':
      return command.items.map(({ key }) => readU32(key, 0));
    case 'apply-changes':
      return command.changes.slice(0, 1).map(({ key }) => readU32(key, 0));
    case 'settle':
      return command.steps.map(({ place }) => place.table);
    case 'expire-items':
      return [command.table];
    default:
      return [];
  }
}

import type { WorkCounter } from '../../storage/engine/index.ts';
import type { Machine } from '../machine.ts';
import type { SimProcess } from '../process.ts';
import { PRESENT } from '../software.ts';
import type { CheckedWorld } from './checked-world.ts';
import { InvariantError } from './raft-invariants.ts';

/** A turn may have a slice of applying and slices of reads, and each of them ends only after the step that exceeds it. */
const TURN_KEYS_MAX = 8_000;
const TURN_BYTES_MAX = 4 * 1024 * 1024;
/**
 * A step is never divided within an item, whose JSON may have 2.8 MB. The last entry of a turn reads one, writes it and stores it as its
 * response. The last read of an item, the last slice of a page, the estimate of a write and a step for the indexes each read one more.
 */
const TURN_ITEMS_MAX = 7;

/**
 * Checks that no turn of a node's event loop reads, passes and writes more than a bounded number of keys and bytes (E9). Virtual time does
 * not pass during a turn, so that nothing else would show a long one. A node is watched from the end of its start on.
 */
export class Turns {
  readonly #world: CheckedWorld;
  readonly #itemBytes: () => number;
  readonly #meters = new WeakMap<SimProcess, Meter>();

  /** `itemBytes` returns the length of the JSON of the largest item so far, or 0 if all are small. */
  constructor(world: CheckedWorld, itemBytes: () => number) {
    this.#world = world;
    this.#itemBytes = itemBytes;
  }

  /** Must be called after each event of a process, with its machine if it has one. Throws if the check fails. */
  onEvent(owner: SimProcess, machine: Machine | undefined): void {
    const meter = this.#meters.get(owner);
    const { now } = this.#world.time;
    if (meter) meter.afterEvent(now, TURN_BYTES_MAX + TURN_ITEMS_MAX * this.#itemBytes());
    else if (machine) this.#watch(machine, owner);
  }

  #watch({ node, runs }: Machine, process: SimProcess): void {
    if (runs !== PRESENT) return;
    const [replica] = node?.replicas.all() ?? [];
    if (replica) this.#meters.set(process, new Meter(process, replica.state.work));
  }
}

/** Adds up the events of a turn. Reads by other checks between two events are excluded. */
class Meter {
  readonly #process: SimProcess;
  readonly #work: WorkCounter;
  #hasRun = false;
  #keysBefore = 0;
  #bytesBefore = 0;
  #at = 0;
  #turn = 0;
  #keys = 0;
  #bytes = 0;

  constructor(process: SimProcess, work: WorkCounter) {
    this.#process = process;
    this.#work = work;
    const { onRun } = process;
    process.onRun = () => {
      onRun?.();
      if (this.#hasRun) return;
      this.#hasRun = true;
      this.#keysBefore = work.keys;
      this.#bytesBefore = work.bytes;
    };
  }

  afterEvent(now: number, bytesMax: number): void {
    if (!this.#hasRun) return;
    this.#hasRun = false;
    const { turn, name } = this.#process;
    if (now !== this.#at || turn !== this.#turn) {
      this.#at = now;
      this.#turn = turn;
      this.#keys = 0;
      this.#bytes = 0;
    }
    this.#keys += this.#work.keys - this.#keysBefore;
    this.#bytes += this.#work.bytes - this.#bytesBefore;
    if (this.#keys <= TURN_KEYS_MAX && this.#bytes <= bytesMax) return;
    throw new InvariantError(
      `[E9] ${name}: one turn has taken ${this.#keys} keys and ${this.#bytes} bytes, of ${TURN_KEYS_MAX} and ${bytesMax}`,
    );
  }
}

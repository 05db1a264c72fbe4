import { increment } from '../counts.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import { COMPACTION } from './compaction.ts';
import { DAMAGE, DISK_FAULTS } from './disk-faults.ts';
import { type Fault, type FaultContext, HOLD_MS } from './fault-context.ts';
import { HOST_FAULTS } from './host-faults.ts';
import { KEY_FAULTS } from './key-faults.ts';
import { MEMBER_FAULTS } from './member-faults.ts';
import { NETWORK_FAULTS } from './network-faults.ts';
import { canDoWithout, type Operator } from './operator.ts';
import { PROCESS_FAULTS } from './process-faults.ts';
import { SLOWNESS } from './slowness.ts';
import { UNEQUAL_DISKS } from './unequal-disks.ts';
import { REPLACED, VOLUME_FAULTS } from './volume-faults.ts';

const TABLE = {
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...MEMBER_FAULTS,
  ...DAMAGE,
  ...HOST_FAULTS,
  ...UNEQUAL_DISKS,
  ...SLOWNESS,
  ...COMPACTION,
  ...KEY_FAULTS,
  ...VOLUME_FAULTS,
};

/** The names of all faults, as in `--faults`. */
export type FaultKind = keyof typeof TABLE;

/** The faults that any world may have. */
export const FAULTS = Object.keys(TABLE).filter(
  (kind) => !(kind in VOLUME_FAULTS),
) as readonly FaultKind[];

const RESTART_MS = [50, 4_000] as const;
const BETWEEN_MS = [50, 2_500] as const;
/** The time after which a supervisor starts a process again that ended by itself, in milliseconds. */
const SUPERVISOR_MS = [200, 1_500] as const;
/** The delay of a step that is due while the faults are held, in milliseconds. */
const HELD_MS = 500;
const DAMAGE_ONCE_IN = 8;
const NO_ROOM = /no room on the disk/;

/**
 * Draws faults one after the other. Several can be active at the same time, since most of them end after a while. All have ended
 * after {@link heal}.
 */
export class Faults {
  readonly counts = new Map<FaultKind, number>();
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #kinds: readonly FaultKind[];
  readonly #operator: Operator;
  readonly #sick: string;
  readonly #rate: number;
  /** The machines that are switched off on purpose at present. */
  readonly #down = new Set<string>();
  /** The functions that end the active faults. */
  readonly #undo = new Set<() => void>();
  #hasDamaged = false;
  #over = false;
  #isHeld = false;

  /** At the `rate` 1, a fault is drawn about once a second. */
  constructor(
    world: World,
    random: SimRandom,
    kinds: readonly FaultKind[],
    operator: Operator,
    rate = 1,
  ) {
    this.#world = world;
    this.#rate = rate;
    this.#random = random;
    this.#kinds = kinds;
    this.#operator = operator;
    this.#sick = random.pick(world.machines).name;
    if (kinds.length > 0) this.#next();
    this.#supervise();
  }

  /** The machine whose disk has lost accepted data, if there is one. */
  get damaged(): string | undefined {
    return this.#world.machines.some(({ name }) => this.hasLied(name)) ? this.#sick : undefined;
  }

  /** The damaged machine, if machines may be replaced. */
  get toReplace(): string | undefined {
    return this.#kinds.includes('lose-node') ? this.damaged : undefined;
  }

  /** Whether this machine's disk has lost accepted data, also if the machine was taken away since. */
  hasLied(name: string): boolean {
    return this.#hasDamaged && name === this.#sick;
  }

  /** Draws one of the faults that have not occurred yet. Returns false if all have. */
  drawMissing(): boolean {
    const missing = this.#kinds.filter((kind) => !this.counts.has(kind));
    if (missing.length > 0) this.#draw(this.#random.pick(missing));
    return missing.length > 0;
  }

  /** While `during` runs, no fault begins, no link is mended and no machine is started. Other faults end as usual. */
  async hold<Result>(during: () => Promise<Result>): Promise<Result> {
    this.#isHeld = true;
    const result = await during();
    this.#isHeld = false;
    return result;
  }

  /** Ends all faults and draws no more. The world then becomes healthy after some time. */
  heal(): void {
    this.#over = true;
    for (const undo of this.#undo) undo();
    this.#undo.clear();
    this.#world.heal();
    for (const machine of this.#world.machines) {
      this.#world.resume(machine.name);
      machine.wallErrorMs = this.#world.wallErrorMs;
    }
  }

  #next(): void {
    this.#world.time.after(this.#random.between(...BETWEEN_MS) / this.#rate, () => {
      if (this.#over) return;
      if (!this.#isHeld) this.#draw(this.#random.pick(this.#kinds));
      this.#next();
    });
  }

  /** Starts every machine that is not running and is not switched off on purpose. */
  #supervise(): void {
    const world = this.#world;
    world.time.after(this.#random.between(...SUPERVISOR_MS), () => {
      for (const { name, isRunning, exits } of this.#isHeld ? [] : world.machines) {
        // A node with an empty directory in the place of an old one is refused, and its operator is notified. If the disk had no
        // free space, it is started again, since there may be room later. So is one whose volume is exchanged.
        const last = exits.at(-1);
        if (last?.kind === 'refused' && !NO_ROOM.test(last.reason) && !REPLACED.test(last.reason))
          continue;
        if (!isRunning && (this.#over || !this.#down.has(name))) world.launch(name);
      }
      this.#supervise();
    });
  }

  #draw(kind: FaultKind): void {
    const isDamage = kind in DAMAGE;
    const names = this.#world.machines.map(({ name }) => name);
    if (isDamage && !(this.#canDamage(names) && this.#random.once(DAMAGE_ONCE_IN))) return;
    const name = isDamage ? this.#sick : this.#random.pick(names);
    const others = this.#world.others(name);
    const happened = () => {
      if (isDamage) this.#hasDamaged = true;
      increment(this.counts, kind);
      this.#world.chronicle.tell(`${kind}, of ${name}`);
    };
    const other = others.length > 0 ? this.#random.pick(others) : name;
    const fault: Fault = TABLE[kind];
    if (fault(this.#context(name, other, names, happened))) happened();
  }

  /** Whether a disk may lose data now. The other machines must have all data. */
  #canDamage(names: readonly string[]): boolean {
    const sick = this.#sick;
    if (this.#hasDamaged || this.#operator.isReplacing || !names.includes(sick)) return false;
    // A node that is being drained needs the other nodes as well: if one of them were damaged, too few would remain.
    return canDoWithout(this.#world, sick) && !this.#operator.needs(sick);
  }

  #context(
    name: string,
    other: string,
    names: readonly string[],
    happened: () => void,
  ): FaultContext {
    const world = this.#world;
    const random = this.#random;
    const faults = this;
    return {
      world,
      random,
      machine: world.machine(name),
      name,
      other,
      names,
      get damaged() {
        return faults.damaged;
      },
      operator: this.#operator,
      later: (ms, run) => this.#later(ms, run),
      until: (ms, end) => this.#until(ms, end),
      startLater: (which, ms = random.between(...RESTART_MS)) => {
        this.#down.add(which);
        this.#later(ms, () => this.#down.delete(which));
      },
      cut: (ways, ms = random.between(...HOLD_MS)) => {
        for (const [from, to] of ways) world.network.cut(from, to);
        const mend = () => {
          if (this.#isHeld) this.#until(HELD_MS, mend);
          else for (const [from, to] of ways) world.network.mend(from, to);
        };
        this.#until(ms, mend);
      },
      happened,
    };
  }

  #later(ms: number, run: () => void): void {
    this.#world.time.after(ms, () => {
      if (this.#isHeld) this.#later(HELD_MS, run);
      else if (!this.#over) run();
    });
  }

  #until(ms: number, end: () => void): void {
    this.#undo.add(end);
    this.#world.time.after(ms, () => {
      if (this.#undo.delete(end)) end();
    });
  }
}

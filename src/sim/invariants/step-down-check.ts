import type { Replica } from '../../cluster/group/index.ts';
import type { Term } from '../../raft/index.ts';
import type { GroupId } from '../../state/controller/index.ts';
import type { CheckedWorld } from './checked-world.ts';
import { InvariantError } from './raft-invariants.ts';

/**
 * The time in which a leader without a quorum must step down, in milliseconds. It takes an election timeout, and another second if
 * the group was asleep.
 */
const KNOWN_MS = 5_000;

/** Checks that a leader steps down soon if the others have elected another one, since it does not hear a quorum any more (R3, G8). */
export class StepDownCheck {
  readonly #world: CheckedWorld;
  readonly #newestTerm: (group: GroupId) => Term;
  /** The time since when each replica has led although there is a newer leader. */
  #since = new Map<Replica, number>();

  /** `newestTerm` returns the last term in which a group had a leader. */
  constructor(world: CheckedWorld, newestTerm: (group: GroupId) => Term) {
    this.#world = world;
    this.#newestTerm = newestTerm;
  }

  /** Must be called often. Throws {@link InvariantError}. */
  look(): void {
    const { now } = this.#world.time;
    const since = new Map<Replica, number>();
    for (const { name, isRunning, process, created } of this.#world.machines) {
      if (!isRunning || process?.isPaused || !created) continue;
      for (const replica of created.replicas.all()) {
        const { role, term } = replica.raft;
        if (role !== 'leader' || replica.isClosed) continue;
        const newest = this.#newestTerm(replica.group);
        if (term >= newest) continue;
        const from = this.#since.get(replica) ?? now;
        since.set(replica, from);
        if (now - from < KNOWN_MS) continue;
        throw new InvariantError(
          `[G8] ${name}: the replica of group ${replica.group} has led in term ${term} for ${now - from} ms beside the leader of term ${newest}`,
        );
      }
    }
    this.#since = since;
  }
}

import type { Replica } from '../../cluster/group/index.ts';
import type { CheckedWorld } from './checked-world.ts';
import { InvariantError } from './raft-invariants.ts';

/**
 * The time in which the loss of a leader must be noticed, in milliseconds. Silence is noticed after a second, but stalls of the
 * node itself can delay this repeatedly.
 */
const MISSED_MS = 5_000;

/** Checks that no replica stays quiesced if the process of its leader has ended or is frozen (G19). */
export class QuiescenceCheck {
  readonly #world: CheckedWorld;
  /** The time since when each replica has slept without a leader. */
  #since = new Map<Replica, number>();

  constructor(world: CheckedWorld) {
    this.#world = world;
  }

  /** Must be called often. Throws {@link InvariantError}. */
  look(): void {
    const { now } = this.#world.time;
    const since = new Map<Replica, number>();
    for (const { name, isRunning, process, created } of this.#world.machines) {
      if (!isRunning || process?.isPaused || !created) continue;
      for (const replica of created.replicas.all()) {
        if (!replica.raft.isQuiesced || replica.isLeader || replica.isClosed) continue;
        const leader = created.replicas.nodeOf(replica.group, replica.leader);
        if (leader === undefined) continue;
        const there = this.#world.machine(leader);
        // A slow processor is paused most of the time, and still sends its heartbeats.
        const isStopped = there.process?.isPaused && !there.process.busyMs;
        if (there.isRunning && !isStopped) continue;
        const from = this.#since.get(replica) ?? now;
        since.set(replica, from);
        if (now - from < MISSED_MS) continue;
        throw new InvariantError(
          `[G19] ${name}: the replica of group ${replica.group} sleeps, and its leader's node ${leader} has been gone for ${now - from} ms`,
        );
      }
    }
    this.#since = since;
  }
}

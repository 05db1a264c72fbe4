import type { Clock } from '../../../base/ports/index.ts';
import { storagePlace } from '../../../state/item/index.ts';
import type { DataCommand, DataMachine, MoveCursor, Shard } from '../../../state/store/index.ts';

/** The minimum number of bytes or items that a step copies or counts. It scans ten times as many stored responses. */
const STEP_BYTES = 128 * 1024;
const STEP_ITEMS = 200;
const STEP_RESPONSES = 2_000;
/** Work may take twice the steps that the shard needed when it began, and this many more, before writes are limited. */
const GRACE_STEPS = 64;
/** The limit is recomputed after this many steps. */
const ROUND_STEPS = 16;
/** The lowest limit, in writes for each step. A write causes at most three steps: for its item, its response and its token. */
const WRITES_MIN = 1 / 8;
/** Writes may burst up to the allowance of this many steps. */
const BURST_STEPS = 4;
/** Without a step for this long, the other side is unreachable, and throttling would not help it. */
const STALLED_MS = 3_000;

/** Tracks the move or split of one shard on its leader. It is kept when the copy restarts. */
interface Work {
  readonly budget: number;
  steps: number;
  steppedAt: number;
  /** The writes that each step allows. Infinite while they are not limited. */
  limit: number;
  /** The writes that are allowed now. A command with many items leaves a debt. */
  credit: number;
  /** The writes that were admitted in this round, and the position in the change log at which it began. */
  writes: number;
  changes: number;
}

/**
 * Ensures that moves and splits finish under any load (C12). Each write to the shard may add to their work, and clients can write
 * faster than background work is allowed to copy. If the work has taken too many steps and does not gain on the writes, the writes
 * that each step allows are halved from round to round, as in the live migration of virtual machines. Only writes to that shard are
 * refused.
 *
 * It counts steps and not time, so that it does not depend on the speed of disks and networks. A new leader begins without limits.
 */
export class ShardBackpressure {
  readonly #clock: Clock;
  readonly #work = new WeakMap<Readonly<Shard>, Work>();
  #steppedAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Must be called for each part of a moving shard, with the cursor at which it begins, and for each step of a split, without one. */
  onStep(machine: DataMachine, id: number, cursor?: MoveCursor): void {
    const shard = machine.shard(id);
    if (shard?.state !== 'serving') return;
    const changes = Math.max(cursor?.items.changes ?? 0, shard.readers.move ?? 0);
    const work = this.#work.getOrInsertComputed(shard, () => begin(machine, shard, changes));
    this.#steppedAt = this.#clock.monotonic();
    work.steppedAt = this.#steppedAt;
    work.steps++;
    if (cursor && work.steps > GRACE_STEPS && work.steps < work.budget) {
      // If the change log overflowed, the copy would begin again. The second half of its room is spread over the steps that are left.
      const lengthMax = machine.changeLogMax(shard);
      const room = lengthMax - (shard.sequence - changes);
      const share = Math.max(WRITES_MIN, room / (work.budget - work.steps));
      work.limit = 2 * room < lengthMax ? share : Number.POSITIVE_INFINITY;
    }
    if (work.steps % ROUND_STEPS === 0) endRound(work, changes);
    work.credit = Math.min(work.credit + work.limit, Math.max(1, BURST_STEPS * work.limit));
  }

  /** Whether a command may be proposed now. If so, its writes are counted. */
  admits(machine: DataMachine, command: DataCommand): boolean {
    const since = this.#clock.monotonic() - STALLED_MS;
    if (this.#steppedAt < since) return true;
    const affected = shardsWrittenBy(command, machine).flatMap(
      (shard) => this.#workOn(shard, since) ?? [],
    );
    if (affected.some(({ credit }) => credit < 1)) return false;
    for (const work of affected) {
      work.writes++;
      work.credit--;
    }
    return true;
  }

  /** The writes that each step allows. It is infinite while the shard's writes are not limited. */
  limitOf(shard: Readonly<Shard>): number {
    const work = this.#workOn(shard, this.#clock.monotonic() - STALLED_MS);
    return work?.limit ?? Number.POSITIVE_INFINITY;
  }

  #workOn(shard: Readonly<Shard> | undefined, since: number): Work | undefined {
    const work = shard?.state === 'serving' ? this.#work.get(shard) : undefined;
    return work && work.steppedAt >= since ? work : undefined;
  }
}

function begin(machine: DataMachine, { items, bytes }: Readonly<Shard>, changes: number): Work {
  const { responses } = machine;
  const steps =
    Math.min(items, bytes / STEP_BYTES) +
    items / STEP_ITEMS +
    responses.retainedBytes / STEP_BYTES +
    responses.retained / STEP_RESPONSES;
  const [limit, credit] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  const budget = 2 * steps + GRACE_STEPS;
  return { budget, steps: 0, steppedAt: 0, limit, credit, writes: 0, changes };
}

function endRound(work: Work, changes: number): void {
  const copied = changes - work.changes;
  const gains = copied > 0 && 2 * work.writes <= copied;
  if (work.steps >= work.budget && !gains) {
    work.limit = Math.max(WRITES_MIN, Math.min(work.limit, work.writes / ROUND_STEPS) / 2);
  }
  work.writes = 0;
  work.changes = changes;
}

/** The shard of each item that the command may write. Commits are left out, since they only complete what was admitted before. */
function shardsWrittenBy(
  command: DataCommand,
  machine: DataMachine,
): (Readonly<Shard> | undefined)[] {
  switch (command.kind) {
    case 'write':
      return [machine.shard(command.shard)];
    case 'write-batch':
      return command.members.map(() => machine.shard(command.shard));
    case 'update-entries':
      return command.entries.map(() => machine.shard(command.shard));
    case 'prepare':
      return command.items.map(({ key }) => machine.shardAt(storagePlace(key)));
    case 'apply-changes':
      return command.changes.map(({ key }) => machine.shardAt(storagePlace(key)));
    default:
      return [];
  }
}

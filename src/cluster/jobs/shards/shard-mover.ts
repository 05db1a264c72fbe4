import {
  findShard,
  lookupOf,
  type ShardId,
  type ShardRecord,
  type Table,
} from '../../../state/controller/index.ts';
import {
  type Contents,
  contentsText,
  contentsWith,
  decodeShardPart,
  encodeCommand,
  encodeShardPart,
  isSameContents,
  isVacant,
  type Shard,
} from '../../../state/store/index.ts';
import { JobBase } from '../job-base.ts';
import type { LedGroup } from '../local-node.ts';
import { ShardSteps } from './shard-steps.ts';

// A shard moves between two Raft groups, which have no log in common. Stopping the shard, copying it and starting it elsewhere would be
// safe, but clients would wait for the whole copy. Copying it while it is served misses the writes to items that were already copied.
// And if the map alone said when the new group takes over, a router with an old map could still write to the old one.
//
// The shard is therefore copied while it is served (C3), and the groups themselves hand it over:
//
// 1. The old group begins to list the keys of changed items.
// 2. The new group copies all items, and then the changed ones.
// 3. When it has caught up, the old group fences the shard, which means that it stops serving it. Clients wait only from here on.
// 4. The new group fetches the rest, which includes remembered responses and the locks of transactions. With the last part, it serves
//    the shard under the next epoch.
// 5. It takes over what global indexes have yet to apply, and tells the controller.
//
// The old group gives out the last part only after the fence, so the two never serve the shard at the same time (C2). That part also
// has the counts of the original, against which the copy is checked. The list of changes is bounded. If the new group was down for so
// long that the list is incomplete, it deletes its copy and starts again.
//
// The leader of the new group drives the move, and may be replaced at any point. Every step is an entry in the log of one of the two
// groups, and repeating it does no harm. So the next leader finds out from the state of the shard what comes next.

/** Parts are not compressed, since their cost is in applying the entries and not in the network. */
const PART_BYTES = 128 * 1024;
const SMALL_PART_BYTES = 1024;
/** The maximum number of parts that are being replicated while the next one is fetched. */
const PARTS_IN_FLIGHT = 4;
/** Sorts before the id of every change for global indexes. */
const FIRST = new Uint8Array(0);
/** The backoff after a failed step. */
const PAUSE_MS = 100;
/** A part that is not applied after this time, in milliseconds, counts as lost. */
const TIMEOUT_MS = 10_000;
/** The delay of a late part in the simulator, in milliseconds. */
const LATE_MS = 1_000;

/** Fetches the shards that move to the groups that this node leads, each independently of the others. */
export class ShardMover extends JobBase {
  readonly #steps = new ShardSteps(this.context);
  /** The epochs of shards that have everything, and which the controller does not yet know to have moved. */
  readonly #arrived = new Map<ShardId, number>();
  /** The contents of copies that differed from the contents of their shards in the old group. */
  readonly #refused = new Map<ShardId, Contents>();

  run(changed: readonly Table[] = lookupOf(this.node.map.tables).changing()): void {
    const led = new Set(Array.from(this.node.led(), ({ id }) => id));
    for (const table of changed) {
      const lookup = lookupOf(this.node.map.tables);
      for (const { id } of lookup.restless(table.id, ({ movingTo }) => led.has(movingTo)))
        this.context.runner.begin(id, () => this.#fetch(id));
    }
  }

  /** Works until the move is done or another node leads the new group. */
  async #fetch(shard: ShardId): Promise<void> {
    for (let move = this.#moveOf(shard); move; move = this.#moveOf(shard)) {
      if (await this.#step(move)) continue;
      await this.context.runner.pause(PAUSE_MS);
    }
    this.#arrived.delete(shard);
  }

  #moveOf(shard: ShardId): Move | undefined {
    const found = findShard(this.node.map, shard);
    const group = found && this.led(found.record.movingTo);
    return group && { ...found, group };
  }

  /** Resolves with false if the step had no effect. */
  async #step({ table, record, group }: Move): Promise<boolean> {
    const { id: shard, hashStart, hashEnd } = record;
    const epoch = record.epoch + 1;
    const held = group.shard(shard);
    if (!held) {
      const config = this.node.map.number;
      const range = { table: table.id, hashStart, hashEnd };
      // The group may still have items in this range from another shard. It deletes them first
      // (jobs/shards/shard-reconciler.ts).
      if (!group.query(isVacant({ id: shard, epoch, ...range }))) return false;
      const command = { kind: 'receive-shard', shard, epoch, config, ...range } as const;
      return group.propose(encodeCommand(command));
    }
    if (held.epoch !== epoch) return false;
    if (held.state === 'serving') {
      if (this.#arrived.get(shard) !== epoch) {
        if (!(await this.#takeChanges(record, group))) return false;
        // The controller may be unavailable for a long time.
        this.#arrived.set(shard, epoch);
      }
      await this.context.controller.command({
        kind: 'shard-moved',
        shard,
        epoch,
        time: this.node.clusterClock.now(),
      });
      // The command is sent again after a pause, unless the map has changed by then.
      return false;
    }
    if (held.state === 'purging') return this.#restartCopy(group, held);
    if (held.state !== 'receiving') return false;
    const config = this.node.map.number;
    if (!(await this.#steps.configure(group, table, { shard, epoch }, config))) return false;
    if (held.parts === 0) await this.#atSource(record, 'list-changes');
    return this.#receive(record, group, held);
  }

  /**
   * Copies one part after the other, up to the last one or until there are no more changes for now.
   */
  async #receive(record: ShardRecord, group: LedGroup, held: Readonly<Shard>): Promise<boolean> {
    const { id: shard, epoch, group: source } = record;
    const inFlight: Promise<boolean>[] = [];
    let { cursor } = held;
    for (let number = held.parts; ; number++) {
      if (number > 0 && this.context.buggify('jobs: a late part'))
        await this.context.runner.pause(LATE_MS);
      const reply = await this.context.client.askLeader({
        kind: 'part',
        group: source,
        shard,
        epoch,
        cursor,
        bytesMax: this.#bytesFor(group),
      });
      if (reply?.kind === 'begin-anew') {
        await Promise.all(inFlight);
        this.context.events.record(
          'shard-recopied',
          `shard ${shard} is copied anew: group ${source} lists its changes no more`,
        );
        return this.#restartCopy(group, held);
      }
      // An old group that has lost its majority may have lost the entry with which it began to list its changes.
      if (reply?.kind === 'wrong-shard') await this.#atSource(record, 'list-changes');
      if (reply?.kind !== 'part') return false;
      const { caughtUp } = reply;
      const { next, end } = decodeShardPart(reply.part);
      let { part } = reply;
      if (end) {
        // The copy can be checked only after all parts before this one have been applied.
        await Promise.all(inFlight.splice(0));
        if (group.shard(shard)?.parts !== number) return false;
        const complete = this.#complete(group, shard, part);
        if (!complete) return this.#restartCopy(group, held);
        part = complete;
      }
      const place = { shard, epoch: epoch + 1, number, from: cursor };
      // Parts are applied by number. If one is lost, the ones after it are refused.
      inFlight.push(group.propose(encodeCommand({ kind: 'receive-part', ...place, part })));
      if (caughtUp || end) {
        const taken = await Promise.all(inFlight);
        if (taken.includes(false) && !(await this.#isTaken(shard, number))) return false;
        if (caughtUp) await this.#atSource(record, 'fence-shard');
        return true;
      }
      if (inFlight.length === PARTS_IN_FLIGHT && !(await inFlight.shift())) return false;
      await this.context.runner.spend('bulk', part.length);
      cursor = next;
    }
  }

  /**
   * Takes over the changes that global indexes have yet to apply (K1). This precedes reporting the move to the controller, which may
   * then remove the old group.
   */
  async #takeChanges(
    { id: shard, epoch, group: source }: ShardRecord,
    group: LedGroup,
  ): Promise<boolean> {
    for (let after: Uint8Array = FIRST; ; ) {
      const reply = await this.context.client.askLeader({
        kind: 'changes',
        group: source,
        shard,
        epoch,
        after,
        bytesMax: this.#bytesFor(group),
      });
      // The old group has deleted its copy already. This node does not know yet that the move is done.
      if (reply?.kind === 'wrong-shard') return true;
      if (reply?.kind !== 'changes') return false;
      const { changes } = reply;
      const last = changes.at(-1);
      if (!last) return true;
      const place = { shard, epoch: epoch + 1 };
      const command = encodeCommand({ kind: 'adopt-changes', ...place, changes });
      if (!(await group.propose(command))) return false;
      after = last.id;
    }
  }

  /**
   * Checks the copy against the contents that the old group has counted. Returns the last part if
   * they are the same, and undefined if the shard has to be copied again. If the second copy equals
   * the first one, the old group has miscounted. Then the copy is accepted.
   */
  #complete(group: LedGroup, shard: ShardId, last: Uint8Array): Uint8Array | undefined {
    const part = decodeShardPart(last);
    const contents = group.query(contentsWith(shard, part));
    if (!contents || !part.end) return last;
    const before = this.#refused.get(shard);
    this.#refused.delete(shard);
    if (isSameContents(contents, part.end)) return last;
    const text = `shard ${shard} arrived with ${contentsText(contents)}; it left with ${contentsText(part.end)}`;
    if (before && isSameContents(before, contents)) {
      this.context.events.record(
        'shard-differs',
        `${text}: two copies are the same, so that they are taken for right`,
      );
      return encodeShardPart({ ...part, end: { ...part.end, ...contents } });
    }
    this.context.events.record('shard-differs', `${text}: it is copied again`);
    this.#refused.set(shard, contents);
    return undefined;
  }

  /**
   * Deletes the copy. It is of no use if the old group, whose list of changes is bounded (S4), no
   * longer lists all changes since.
   */
  #restartCopy(group: LedGroup, { id, epoch }: Readonly<Shard>): Promise<boolean> {
    return this.#steps.discard(group, id, epoch, this.node.map.number);
  }

  /**
   * Waits for a part whose proposal was abandoned. If entries take long, the part may still be applied while this node leads the
   * group.
   */
  async #isTaken(shard: ShardId, number: number): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < TIMEOUT_MS; waitedMs += PAUSE_MS) {
      const held = this.#moveOf(shard)?.group.shard(shard);
      if (!held) return false;
      if (held.state !== 'receiving' || held.parts > number) return true;
      await this.context.runner.pause(PAUSE_MS);
    }
    return false;
  }

  /** The size of the next part. */
  #bytesFor({ commandBytesMax }: LedGroup): number {
    const bytes = this.context.buggify('jobs: a small part') ? SMALL_PART_BYTES : PART_BYTES;
    return Math.min(bytes, Math.floor(commandBytesMax / 2));
  }

  /** Sends a command to the old group. The next part of the shard shows whether it took effect. */
  async #atSource(
    { id: shard, epoch, group }: ShardRecord,
    kind: 'list-changes' | 'fence-shard',
  ): Promise<void> {
    const command = encodeCommand({ kind, shard, epoch });
    await this.context.client.askLeader({ kind: 'propose', group, command });
  }
}

interface Move {
  readonly table: Table;
  readonly record: ShardRecord;
  /** The group that fetches the shard. */
  readonly group: LedGroup;
}

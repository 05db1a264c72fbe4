import {
  type ClusterMap,
  type ControllerCommand,
  coldPairs,
  type GroupId,
  groupsNeeded,
  isAtRest,
  nextMergeCommand,
  rebalancingMoves,
  type Weights,
} from '../../../state/controller/index.ts';
import { JobBase } from '../job-base.ts';

/** The interval of the comparison, in milliseconds. */
const POLL_MS = 10_000;

/** The interval while a group exceeds its bound. Sizes, unlike rates, are known at once after a move. */
const FAST_POLL_MS = 2_000;
/** The maximum number of groups that one pass adds. */
const NEW_GROUPS_MAX = 64;
/** A change of members that takes longer, in milliseconds, may never end, as on a disk that is too small. */
const STUCK_MS = 10 * 60_000;

/**
 * Runs on the node that leads the controller. It adds groups as the data grows (C13), moves shards from groups with a high weight to
 * groups with a low one, and has neighbouring shards merged that were small and idle for a long time. It waits while any group
 * changes its members, since that may restore redundancy. If the change is stuck, the other groups proceed without that one.
 */
export class ShardBalancer extends JobBase {
  /** For the ids of two neighbours, since when they could be merged. */
  #coldSince = new Map<string, number>();
  /** For each group that is changing or retiring, since when this is known here. */
  #changingSince = new Map<GroupId, number>();
  #pollAt = 0;
  /** Moves for the balance get a turn after each merge. Between the two steps of a merge, they could separate its shards again. */
  #hasMerged = false;
  #hasAdded = false;

  run(): void {
    const now = this.context.clock.monotonic();
    if (!this.node.leadsController) {
      this.#coldSince.clear();
      this.#changingSince.clear();
      return;
    }
    if (now < this.#pollAt) return;
    this.#pollAt = now + POLL_MS;
    this.context.runner.begin('look', () => this.#poll());
  }

  async #poll(): Promise<void> {
    const node = this.node;
    if (this.#isRepairing()) return;
    const { groupBytes, shards, unmeasured } = await node.weights(this.context.thresholds);
    const now = this.context.clock.monotonic();
    if (groupBytes.some((bytes) => bytes > this.context.thresholds.groupBytes)) {
      this.#pollAt = Math.min(this.#pollAt, now + FAST_POLL_MS);
    }
    if (this.#isRepairing()) return;
    const { map } = node;
    const hadAdded = this.#hasAdded;
    this.#hasAdded = await this.#addGroups(groupBytes);
    if (this.#hasAdded) {
      // Moves wait one pass for the new groups. But if the data grows so fast that each pass adds some, they must not starve (Q3).
      const due = hadAdded
        ? rebalancingMoves(map, shards, this.context.thresholds, unmeasured)
        : [];
      for (const move of due) await this.context.controller.command(move);
      return;
    }
    const groups = map.groups.filter(({ id }) => !this.#changingSince.has(id));
    const merging = isAtRest({ ...map, groups }) ? this.#merging(map, shards, now) : undefined;
    const moves =
      !merging || this.#hasMerged
        ? rebalancingMoves(map, shards, this.context.thresholds, unmeasured)
        : [];
    const commands = merging && moves.length === 0 ? [merging] : moves;
    if (merging) this.#hasMerged = commands[0]?.kind === 'merge-shards';
    for (const command of commands) await this.context.controller.command(command);
  }

  #isRepairing(): boolean {
    const now = this.context.clock.monotonic();
    const busy = this.node.map.groups.filter(({ changing, retiring }) => changing || retiring);
    this.#changingSince = new Map(busy.map(({ id }) => [id, this.#changingSince.get(id) ?? now]));
    return [...this.#changingSince.values()].some((since) => now - since < STUCK_MS);
  }

  /** Resolves with true if it has added any. The next pass measures their load. */
  async #addGroups(groupBytes: readonly number[]): Promise<boolean> {
    const { map } = this.node;
    const had = map.groups.filter(({ joined }) => joined).length;
    const bytes = groupBytes.reduce((sum, one) => sum + one, 0);
    const needed = Math.min(
      groupsNeeded(map, bytes, this.context.thresholds),
      had + NEW_GROUPS_MAX,
    );
    const down = map.nodes
      .map(({ name }) => name)
      .filter((name) => this.node.levelOf(name) === undefined);
    // An operator who has made all groups leave wants no shard to move.
    if (had === 0 || needed <= had) return false;
    for (let upTo = had + 1; upTo <= needed; upTo++) {
      const outcome = await this.context.controller.command({ kind: 'add-group', upTo, down });
      if (outcome?.kind !== 'done') return upTo > had + 1;
    }
    this.#pollAt = this.context.clock.monotonic() + FAST_POLL_MS;
    return true;
  }

  #merging(map: ClusterMap, weights: Weights, now: number): ControllerCommand | undefined {
    const before = this.#coldSince;
    this.#coldSince = new Map();
    let command: ControllerCommand | undefined;
    for (const [lower, upper] of coldPairs(map, weights, this.context.thresholds)) {
      if ([lower, upper].some(({ group }) => this.#changingSince.has(group))) continue;
      const name = `${lower.id} ${upper.id}`;
      const since = before.get(name) ?? now;
      this.#coldSince.set(name, since);
      if (now - since >= this.context.thresholds.mergeAfterMs)
        command ??= nextMergeCommand(lower, upper);
    }
    return command;
  }
}

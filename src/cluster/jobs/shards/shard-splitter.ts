import type { LargeKey } from '../../../base/monitor/index.ts';
import {
  canSplit,
  findShard,
  mayCutKeys,
  RecordWeights,
  SegmentLookup,
  type ShardId,
  splitReasonOf,
  splitWaitMs,
  type Table,
  WEIGHED_SEGMENT_BYTES,
} from '../../../state/controller/index.ts';
import { type IndivisibleKey, SMALL_REST, splitPointOf } from '../../../state/store/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LedGroup, LocalNode } from '../local-node.ts';
import { pacedQuery } from '../paced-query.ts';
import { ShardRounds } from './shard-rounds.ts';

/** A split that the controller has not made is tried again after this time, in milliseconds. It doubles, since each try reads half a shard. */
const RETRY_MS = 5_000;
const RETRY_MS_MAX = 10 * 60_000;

interface PendingSplit {
  /** A time of the monotonic clock. */
  readonly at: number;
  /** The pause if the split fails. */
  readonly retryMs: number;
  /** Set if the last search has found no bound: what it was based on, and the key that was in the way. */
  readonly failedSearch?: FailedSearch;
}

interface FailedSearch {
  readonly bytes: number;
  readonly level: number;
  readonly key: IndivisibleKey | undefined;
}

/**
 * Requests splits for the shards that this node leads: those whose items and stream records have become large, and those that have had a high load for a
 * while. It also reports the keys that keep a shard from splitting.
 */
export class ShardSplitter extends JobBase {
  /** For each shard that should be split, when this is due. */
  #due = new Map<ShardId, PendingSplit>();
  readonly #segments = new SegmentLookup(() => this.node.map.streams ?? []);
  readonly #rounds = new ShardRounds();
  /** The shards whose splits the controller has planned, and the map has yet to show as done. */
  readonly #planned = new Set<ShardId>();

  constructor(node: LocalNode, context: JobContext) {
    super(node, context);
    node.monitor.largeKeys = () => this.#largeKeys();
  }

  run(changed?: readonly Table[]): void {
    const ended = [...this.#planned].filter((id) => !findShard(this.node.map, id));
    for (const id of ended) this.#planned.delete(id);
    // Shards grow whether or not the map changes. But a large key loses one shard with each split, and the next one follows at once.
    if (changed && ended.length === 0) return;
    const due = this.#findDue();
    // One at a time, because half of a shard is read to find its middle.
    if (due) this.context.runner.begin('split', () => this.#split(...due));
  }

  /** The shard that has been due for the longest time (Q3). */
  #findDue(): [LedGroup, ShardId] | undefined {
    const { map } = this.node;
    const now = this.context.clock.monotonic();
    const before = this.#due;
    this.#due = new Map();
    let due: [LedGroup, ShardId] | undefined;
    let dueAt = Number.POSITIVE_INFINITY;
    for (const group of this.node.led()) {
      const heavy = [...before.keys()].flatMap((id) => group.shard(id) ?? []);
      const shards = [...this.#rounds.next(group), ...group.usedShards(), ...heavy];
      const records = this.#recordsIn(group);
      for (const { id, epoch, bytes: itemBytes, state, settings } of shards) {
        if (state !== 'serving') continue;
        const bytes = itemBytes + records.bytesOf(settings.stream?.id, { shard: id, epoch });
        const splitReason = splitReasonOf(
          { bytes, perSecond: group.perSecond(id) },
          this.context.thresholds,
        );
        if (!splitReason) continue;
        const waitMs = splitReason === 'large' ? 0 : splitWaitMs(map, id, this.context.thresholds);
        let next = before.get(id) ?? { at: now + waitMs, retryMs: RETRY_MS };
        if (next.at > now && next.failedSearch && this.#isOutdated(next.failedSearch, group, id))
          next = { ...next, at: now, retryMs: RETRY_MS };
        this.#due.set(id, next);
        if (now < next.at || next.at >= dueAt || !canSplit(map, id, splitReason)) continue;
        due = [group, id];
        dueAt = next.at;
      }
    }
    return due;
  }

  /** The records that a shard has written in other groups are unknown here, which only delays its split. */
  #recordsIn({ journal }: LedGroup): RecordWeights {
    const sizes = journal.bytes < WEIGHED_SEGMENT_BYTES ? [] : journal.segments();
    return new RecordWeights(this.node.map, sizes, this.#segments);
  }

  /**
   * Whether another search may find a bound, because the shard has become too large, may have got neighbours, has become too busy for those
   * that it has, or may now be cut within a key.
   */
  #isOutdated(old: FailedSearch, group: LedGroup, shard: ShardId): boolean {
    const { splitBytes } = this.context.thresholds;
    const bytes = group.shard(shard)?.bytes ?? 0;
    if (bytes <= splitBytes) return false;
    if (old.key && old.key.rest.items > 0 && this.#isBusy(group, shard)) return true;
    const hasChanged = Math.abs(bytes - old.bytes) >= SMALL_REST * splitBytes;
    return hasChanged || old.bytes <= splitBytes || old.level !== this.node.map.level;
  }

  /** Whether the shard could be split for its load, whatever its size. */
  #isBusy(group: LedGroup, shard: ShardId): boolean {
    const load = { bytes: 0, perSecond: group.perSecond(shard) };
    const splitReason = splitReasonOf(load, this.context.thresholds);
    return splitReason !== undefined && canSplit(this.node.map, shard, splitReason);
  }

  async #split(group: LedGroup, shard: ShardId): Promise<void> {
    const { map } = this.node;
    const { splitBytes } = this.context.thresholds;
    const { table } = findShard(map, shard) ?? {};
    const bytes = group.shard(shard)?.bytes ?? 0;
    const rule =
      table && bytes > splitBytes
        ? { splitBytes, mayCutKeys: mayCutKeys(map, table), isBusy: this.#isBusy(group, shard) }
        : undefined;
    const found = await pacedQuery(group, this.context.runner, splitPointOf(shard, rule));
    if (typeof found !== 'string') {
      // The keys of a shard do not change soon.
      const at = this.context.clock.monotonic() + RETRY_MS_MAX;
      const failedSearch = { bytes, level: map.level, key: found };
      this.#due.set(shard, { at, retryMs: RETRY_MS, failedSearch });
      return;
    }
    const command = { kind: 'split-shard', shard, at: found } as const;
    const isPlanned = (await this.context.controller.command(command))?.kind === 'done';
    if (isPlanned) this.#planned.add(shard);
    // Until this node has the map with the plan, it would search again.
    const pauseMs = this.#due.get(shard)?.retryMs ?? RETRY_MS;
    const retryMs = Math.min(2 * pauseMs, RETRY_MS_MAX);
    this.#due.set(shard, { at: this.context.clock.monotonic() + pauseMs, retryMs });
  }

  #largeKeys(): LargeKey[] {
    const found = [...this.#due].flatMap(([id, { failedSearch }]) =>
      failedSearch?.key ? { id, ...failedSearch.key } : [],
    );
    return (found.length > 0 ? [...this.node.led()] : []).flatMap((group) =>
      found.flatMap(({ id, hash, rest }) => {
        const shard = group.shard(id);
        if (shard?.state !== 'serving' || shard.bytes <= this.context.thresholds.splitBytes)
          return [];
        const [items, bytes] = [shard.items - rest.items, shard.bytes - rest.bytes];
        return { group: group.id, shard: id, hash, items, bytes };
      }),
    );
  }
}

import { END, END_BEFORE_CHILDREN, type Position } from './checkpoints.ts';
import type { DescribedStream, ListedShard } from './streams.ts';

/**
 * The shards of one description of a stream, and what follows from their relations for a reader (X5). Shards expire in the order of their
 * lineage, so that a shard whose parent is not listed has no listed ancestor.
 */
export class Lineage {
  readonly shards: readonly ListedShard[];
  readonly #isDisabled: boolean;
  readonly #byId: ReadonlyMap<string, ListedShard>;
  /** One child of each shard that has any. The parent itself may have expired. */
  readonly #children = new Map<string, ListedShard>();

  /** Without a stream, which is gone then, there are no shards. */
  constructor(stream: DescribedStream | undefined) {
    this.shards = stream?.shards ?? [];
    this.#isDisabled = stream?.isDisabled ?? false;
    this.#byId = new Map(this.shards.map((shard) => [shard.ShardId, shard]));
    for (const shard of this.shards)
      if (shard.ParentShardId !== undefined) this.#children.set(shard.ParentShardId, shard);
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  /** Whether the children of a shard are listed, or it will never have any. */
  hasChildrenOf(id: string): boolean {
    return this.#children.has(id) || (this.#isDisabled && this.has(id));
  }

  /** The checkpoint for a position, provided that all listed shards have checkpoints. */
  checkpointOf(id: string, position: Position): Position {
    if (position.kind !== 'end') return position;
    return this.hasChildrenOf(id) ? END : END_BEFORE_CHILDREN;
  }

  /** The shards that are not done, and all of whose ancestors are. */
  readable(isDone: (id: string) => boolean): ListedShard[] {
    const waiting = new Set<string | undefined>();
    return this.shards.filter(({ ShardId: id, ParentShardId: parent }) => {
      const mustWait = waiting.has(parent);
      if (mustWait || !isDone(id)) waiting.add(id);
      return !mustWait && !isDone(id);
    });
  }

  /** The shards that have expired, and are still named as parents. */
  expiredParents(): string[] {
    return [...this.#children.keys()].filter((id) => !this.has(id));
  }

  /**
   * Whether a shard may have expired while the pages were read, although an earlier page has listed an ancestor of it that is not done.
   * Nothing would then tie that ancestor to its descendants. `before` is the previous description, and ids sort by birth.
   */
  mayBeTorn(before: Lineage, isDone: (id: string) => boolean): boolean {
    const known = new Set(before.expiredParents());
    const oldest = this.shards.find(({ ShardId }) => !isDone(ShardId))?.ShardId;
    return (
      oldest !== undefined && this.expiredParents().some((id) => oldest < id && !known.has(id))
    );
  }

  /** Whether a shard that has expired may have had records of this time or later. It has ended when its children were born. */
  mayReach(id: string, time: Date): boolean {
    const bornAt = /^shardId-(\d{20})-/.exec(this.#children.get(id)?.ShardId ?? '')?.[1];
    return bornAt === undefined || time.getTime() <= Number(bornAt);
  }

  /**
   * Whether shards have expired that a reader with these checkpoints has not read to their ends. It has either begun them, or has never
   * seen them. Of the latter it knows by their children, or by a parent whose children it has not seen.
   */
  hasLost(checkpoints: ReadonlyMap<string, Position>): boolean {
    for (const [id, position] of checkpoints) {
      if (this.has(id)) continue;
      if (position.kind !== 'end' || (position.awaitsChildren && !this.hasChildrenOf(id)))
        return true;
    }
    return this.shards.some(
      ({ ShardId: id, ParentShardId: parent }) =>
        parent !== undefined &&
        !this.has(parent) &&
        !checkpoints.has(parent) &&
        !checkpoints.has(id),
    );
  }
}

/** Groups shards, which are in the order of their birth, so that each comes in a later group than its parent. */
export function generationsOf(shards: readonly ListedShard[]): ListedShard[][] {
  const depths = new Map<string | undefined, number>();
  for (const { ShardId: id, ParentShardId: parent } of shards)
    depths.set(id, (depths.get(parent) ?? 0) + 1);
  return [...Map.groupBy(shards, ({ ShardId }) => depths.get(ShardId)).values()];
}

import type { GroupId, ShardId, Table, TableArchive } from '../../../state/controller/index.ts';
import { type ArchiveState, consumerOf, lowestShard } from '../../../state/store/index.ts';
import type { ReportedSegment } from './journal-drain.ts';

/** The responses of the groups in one round. All were queried after the map of the round was read. */
export class GroupSurvey {
  readonly #states: ReadonlyMap<GroupId, ArchiveState>;
  /** Why no table can advance in this round. */
  readonly #obstacle: string | undefined;
  readonly #resolved = new Map<string, number>();
  readonly #segments = new Map<number, ReportedSegment[]>();

  constructor(states: ReadonlyMap<GroupId, ArchiveState>, obstacle?: string) {
    this.#states = states;
    this.#obstacle = obstacle;
    for (const [group, { stamp, shards, segments }] of states) {
      for (const { archive, shard, epoch, resolved } of shards)
        this.#resolved.set(`${archive} ${shard} ${epoch}`, resolved);
      for (const segment of segments) {
        const { kind, id } = consumerOf(segment);
        // Nodes of level 5 also report the segments of feeds.
        if (kind !== 'archive') continue;
        const others = this.#segments.get(id) ?? [];
        this.#segments.set(id, others);
        others.push({ group, stamp, segment });
      }
    }
  }

  get highestTimestamp(): number {
    return [...this.#states.values()].reduce((highest, { stamp }) => Math.max(highest, stamp), 0);
  }

  /** Returns a copy of this survey with which no table advances. */
  withObstacle(obstacle: string): GroupSurvey {
    return new GroupSurvey(this.#states, obstacle);
  }

  /** Whether one of these groups has issued a timestamp above `after` that does not reflect when its change was made. */
  hasMisdated(groups: readonly GroupId[], after: number): boolean {
    return groups.some((group) => (this.#states.get(group)?.misdated ?? 0) > after);
  }

  segmentsOf(archive: number): readonly ReportedSegment[] {
    return this.#segments.get(archive) ?? [];
  }

  /** Why the reported segments may lack changes of an archive that these groups write. */
  obstacleFor(groups: readonly GroupId[]): string | undefined {
    const silent = groups.find((group) => !this.#states.has(group));
    return this.#obstacle ?? (silent === undefined ? undefined : `group ${silent} does not answer`);
  }

  /**
   * The timestamp up to which the reported segments have all changes of the table (P5), or the reason why there is none. Each shard must be
   * served exactly as the map says. Its predecessors have then written their last records before any group was asked.
   */
  resolved(
    { shards }: Table,
    { id: archive, groups }: TableArchive,
  ): { readonly stamp: number; readonly lowest: ShardId } | string {
    const obstacle = this.obstacleFor(groups);
    if (obstacle !== undefined) return obstacle;
    const { shard, timestamp } = lowestShard(shards, ({ id, epoch }) =>
      this.#resolved.get(`${archive} ${id} ${epoch}`),
    );
    return timestamp === undefined
      ? `shard ${shard} is not served with the archive`
      : { stamp: timestamp, lowest: shard };
  }
}

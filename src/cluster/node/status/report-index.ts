import type { GroupId, NodeName, ShardId } from '../../../state/controller/index.ts';
import type { GroupStatus, NodeStatus } from '../report/node-report.ts';
import type { Pacer } from './pacer.ts';

/** `undefined` stands for a node that did not answer. */
export type Reports = ReadonlyMap<NodeName, NodeStatus | undefined>;

type ReportedShard = GroupStatus['shards'][number];

interface Led {
  readonly leader: NodeName;
  readonly report: GroupStatus;
}

/** Finds the reports about a group or a shard. */
export class ReportIndex {
  readonly #nodes = new Map<NodeName, ReadonlyMap<GroupId, GroupStatus>>();
  readonly #leaders = new Map<GroupId, Led>();
  readonly #shards = new Map<GroupId, ReadonlyMap<ShardId, ReportedShard>>();

  static async in(reports: Reports, pacer: Pacer): Promise<ReportIndex> {
    const index = new ReportIndex();
    await pacer.map(
      [...reports],
      ([node, report]) => index.#add(node, report?.groups ?? []),
      ([, report]) => report?.groups.length ?? 0,
    );
    return index;
  }

  groupStatus(node: NodeName, group: GroupId): GroupStatus | undefined {
    return this.#nodes.get(node)?.get(group);
  }

  leaderOf(group: GroupId): Led | undefined {
    return this.#leaders.get(group);
  }

  /** The shard, as the leader of the group reports it. */
  shard(shard: ShardId, group: GroupId): ReportedShard | undefined {
    const shards = this.#shards.getOrInsertComputed(
      group,
      () => new Map(this.leaderOf(group)?.report.shards.map((one) => [one.id, one])),
    );
    return shards.get(shard);
  }

  #add(node: NodeName, groups: readonly GroupStatus[]): void {
    this.#nodes.set(node, new Map(groups.map((group) => [group.id, group])));
    for (const report of groups) {
      // After a partition, two replicas may believe that they lead. The one with the higher term is the leader.
      if (report.isLeader && report.term > (this.leaderOf(report.id)?.report.term ?? -1))
        this.#leaders.set(report.id, { leader: node, report });
    }
  }
}

import type {
  GroupId,
  NodeName,
  ShardId,
  Table,
  TableArchive,
} from '../../../state/controller/index.ts';
import { type ArchiveState, consumerOf, lowestShard } from '../../../state/store/index.ts';
import { isDoneIn } from '../../backups/index.ts';
import type { ReportedSegment, SurveyRequest, SurveyResponse } from '../../node/index.ts';
import type { ClusterClient } from '../../router/index.ts';
import type { LocalNode } from '../local-node.ts';
import { unarchivedCount } from './journal-drain.ts';

/** A node that leads at least `min` of the groups is asked about them together, and about at most `max` in one request. */
const BATCH = { min: 4, max: 32 };

type Closing = SurveyRequest['groups'][number];

/**
 * Closes a timestamp in each group, and then queries the group's state. Even an idle group needs the entry, since its next leader may have
 * a clock that is behind. The leaders of the groups do that, and only those that fail are asked from here. No turn begins more than
 * one batch.
 */
export async function surveyGroups(
  { archiveTasks, record }: LocalNode,
  client: ClusterClient,
  { stamp, groups }: SurveyRequest,
  rewinds: true | undefined,
): Promise<GroupSurvey> {
  const survey = new GroupSurvey();
  const leaderOf = ({ group }: Closing) =>
    client.cluster.leaderOf(group) ?? client.leaders.lastHeard(group);
  const byLeader = Map.groupBy(groups, leaderOf);
  const ask = async (leader: NodeName | undefined, batch: readonly Closing[]) => {
    // A request that another node carries out late must not rewind a group.
    const isAble = !rewinds && leader && leader !== record.name && client.cluster.isFit?.(leader);
    if (
      isAble &&
      (batch.length >= BATCH.min || client.buggify('jobs: all work of the archive is shared'))
    )
      survey.add((await archiveTasks.survey(leader, { stamp, groups: batch })) ?? []);
    const rest = batch.filter(({ group }) => !survey.has(group));
    survey.add(await closeAll(client, { stamp, groups: rest }, rewinds));
  };
  const asked: Promise<void>[] = [];
  let begun = 0;
  for (const [leader, all] of byLeader) {
    for (let at = 0; at < all.length; at += BATCH.max) {
      const batch = all.slice(at, at + BATCH.max);
      if (begun + batch.length > BATCH.max) {
        await client.nextTurn();
        begun = 0;
      }
      begun += batch.length;
      asked.push(ask(leader, batch));
    }
  }
  await Promise.all(asked);
  return survey;
}

/** The response to the controller's leader. */
export function surveyLed(
  client: ClusterClient,
  { stamp, groups }: SurveyRequest,
): Promise<SurveyResponse> {
  return closeAll(client, { stamp, groups: groups.filter(({ group }) => client.leads(group)) });
}

/** The states have only the segments with records for the store. */
async function closeAll(
  client: ClusterClient,
  { stamp, groups }: SurveyRequest,
  rewinds?: true,
): Promise<SurveyResponse> {
  const close = async ({ group, acknowledged }: Closing): Promise<SurveyResponse> => {
    if (!(await isDoneIn(client, group, { kind: 'close-timestamp', stamp, acknowledged, rewinds })))
      return [];
    const reply = await client.askLeader({ kind: 'archive-state', group });
    if (reply?.kind !== 'archive-state') return [];
    const segments = reply.segments.filter((segment) => unarchivedCount({ segment }) > 0);
    return [[group, { ...reply, segments }]];
  };
  return (await Promise.all(groups.map(close))).flat();
}

/** The responses of the groups in one round. All were queried after the map of the round was read. */
export class GroupSurvey {
  #states = new Map<GroupId, ArchiveState>();
  #highest = 0;
  /** Why no table can advance in this round. */
  #obstacle: string | undefined;
  /** Two groups may report a shard that moves. */
  #shards = new Map<ShardId, ArchiveState['shards'][number][]>();
  #segments = new Map<number, ReportedSegment[]>();

  add(states: SurveyResponse): void {
    for (const [group, state] of states) {
      const { stamp, shards, segments } = state;
      this.#states.set(group, state);
      this.#highest = Math.max(this.#highest, stamp);
      for (const one of shards) this.#shards.getOrInsert(one.shard, []).push(one);
      for (const segment of segments) {
        const { id } = consumerOf(segment);
        this.#segments.getOrInsert(id, []).push({ group, stamp, segment });
      }
    }
  }

  has(group: GroupId): boolean {
    return this.#states.has(group);
  }

  get highestTimestamp(): number {
    return this.#highest;
  }

  /** Returns a copy of this survey with which no table advances. */
  withObstacle(obstacle: string): GroupSurvey {
    const copy = new GroupSurvey();
    [copy.#states, copy.#shards, copy.#segments] = [this.#states, this.#shards, this.#segments];
    [copy.#highest, copy.#obstacle] = [this.#highest, obstacle];
    return copy;
  }

  /** Whether one of these groups has issued a timestamp above `after` that does not reflect when its change was made. */
  hasMisdated(groups: readonly GroupId[], after: number): boolean {
    return groups.some((group) => (this.#states.get(group)?.misdated ?? 0) > after);
  }

  /** The segments that have records for the store. */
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
    const { shard, timestamp } = lowestShard(
      shards,
      ({ id, epoch }) =>
        this.#shards.get(id)?.find((one) => one.archive === archive && one.epoch === epoch)
          ?.resolved,
    );
    return timestamp === undefined
      ? `shard ${shard} is not served with the archive`
      : { stamp: timestamp, lowest: shard };
  }
}

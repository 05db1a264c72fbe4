import { FLOOR_LEVEL } from '../../../base/levels/index.ts';
import type { Pace } from '../../../base/ports/index.ts';
import type { GroupId, ShardId, TableId } from '../../../state/controller/index.ts';
import { decodeResult, type Query } from '../../../state/store/index.ts';
import type { Range } from '../../../storage/engine/index.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { DataService } from './data-service.ts';

// These functions expose the groups of this node to the jobs in `jobs/`.

/**
 * The data groups that this node leads, once everything of earlier terms is applied and they have reached the floor. `commandBytesMax`
 * is the largest size of a command that they accept.
 */
export function* ledGroups(replicas: Replicas, data: DataService, commandBytesMax: number) {
  for (const held of replicas.allData()) {
    const { replica, machine } = held;
    if (!replica.isCurrent || machine.level < FLOOR_LEVEL) continue;
    const { group } = replica;
    yield {
      id: group,
      commandBytesMax,
      level: machine.level,
      shards: (table?: TableId) => machine.shards(table),
      newestSettings: () => machine.summed.sums.newestSettings,
      usedShards: () =>
        [...data.rates.ratesOf(group).keys()].flatMap((id) => machine.shard(id) ?? []),
      shard: (id: ShardId) => machine.shard(id),
      query: <Result>(query: Query<Result>) => machine.query(query, replica.state),
      inSlices: <Result>(query: Query<Result | 'more'>) => data.queries.inSlices(held, query),
      verify: (range: Range, pace: Pace) => replica.state.verify(range, pace),
      perSecond: (id: ShardId) => data.rates.ratesOf(group).get(id) ?? 0,
      isCurrent: () => new Promise<boolean>((resolve) => replica.confirmRead(resolve)),
      outbox: machine.outbox,
      expiry: machine.expiry,
      journal: machine.journal,
      haveResponsesExpired: () => data.haveResponsesExpired(held),
      indexLagMs: () => data.indexLagMs(held),
      transactions: () => machine.transactions(),
      // The node may have a newer replica of the group by now, whose state the job does not see.
      propose: (command: Uint8Array) =>
        replica.isClosed ? Promise.resolve(false) : isDone(data, group, command),
    };
  }
}

export function isDone(data: DataService, group: GroupId, command: Uint8Array): Promise<boolean> {
  return new Promise((resolve) => {
    data.handle({ kind: 'propose', group, command }, (reply) => {
      resolve(reply.kind === 'result' && decodeResult(reply.result).kind === 'done');
    });
  });
}

/** The groups that this node leads and whose members are not changing. The controller's group is one of them. */
export function* settledGroups(replicas: Replicas) {
  for (const { group, settledConfig } of replicas.all()) {
    if (!settledConfig) continue;
    const { incoming, plan } = settledConfig;
    yield { id: group, members: incoming.map(({ id }) => id), plan };
  }
}

/** The members in quarantine of all groups that this node leads. */
export function* quarantinedMembers(replicas: Replicas) {
  for (const { group, quarantined } of replicas.all()) {
    for (const replica of quarantined) yield { group, replica };
  }
}

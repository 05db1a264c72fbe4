import type { Clock } from '../../base/ports/index.ts';
import type { GroupId, TableId } from '../../state/controller/index.ts';
import type { GroupReply } from '../../state/store/index.ts';
import type { ClusterClient } from './cluster-client.ts';
import { RETRY, type RetriedRequest } from './retried-request.ts';
import { UNAVAILABLE } from './shard-request.ts';
import type { Failure, TableStatistics } from './types.ts';

/** The number of groups that are asked at a time. A table in more groups is wide. */
export const COUNTED_AT_ONCE = 256;
/** The count of a wide table is used for this long, in milliseconds. DynamoDB updates its counts about every six hours. */
export const WIDE_COUNT_MS = 10_000;

type Count = Promise<TableStatistics | Failure>;

interface Sources {
  readonly clock: Pick<Clock, 'monotonic'>;
  groupsOf(table: TableId): ReadonlySet<GroupId>;
  countIn(group: GroupId, table: TableId, localIndex: number | undefined): Count;
}

/** Adds up the items and bytes that the groups have of a table. Callers share the count of a wide table, which takes thousands of requests. */
export class TableCounter {
  readonly #sources: Sources;
  readonly #wide = new Map<string, { readonly count: Count; until: number }>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  async count(table: TableId, localIndex: number | undefined): Count {
    const { clock } = this.#sources;
    for (const [name, { until }] of this.#wide)
      if (until <= clock.monotonic()) this.#wide.delete(name);
    const name = `${table} ${localIndex}`;
    const known = this.#wide.get(name);
    if (known) return known.count;
    const groups = [...this.#sources.groupsOf(table)];
    const count = this.#sum(groups, table, localIndex);
    if (groups.length <= COUNTED_AT_ONCE) return count;
    const shared = { count, until: Number.POSITIVE_INFINITY };
    this.#wide.set(name, shared);
    const result = await count.finally(() => {
      shared.until = Number.NEGATIVE_INFINITY;
    });
    if (result.kind === 'statistics') shared.until = clock.monotonic() + WIDE_COUNT_MS;
    return result;
  }

  async #sum(groups: readonly GroupId[], table: TableId, localIndex: number | undefined): Count {
    const left = groups.values();
    let failure: Failure | undefined;
    let items = 0;
    let bytes = 0;
    const work = async () => {
      for (const group of left) {
        const count = await this.#sources.countIn(group, table, localIndex);
        if (count.kind === 'statistics') {
          items += count.items;
          bytes += count.bytes;
        } else failure ??= count;
        if (failure) return;
      }
    };
    await Promise.all(groups.slice(0, COUNTED_AT_ONCE).map(work));
    return failure ?? { kind: 'statistics', items, bytes };
  }
}

/** Any replica may count, also while others are unreachable. */
export function countInGroup(
  client: ClusterClient,
  group: GroupId,
  table: TableId,
  localIndex: number | undefined,
): Count {
  const request: RetriedRequest<GroupReply, TableStatistics | Failure> = {
    send: (attempts) => {
      const replica = client.nextReplica(group, attempts);
      return client.sendTo(replica, { kind: 'statistics', group, table, localIndex }, attempts);
    },
    handleReply: (reply) =>
      reply.kind === 'statistics' ? { kind: 'answer', answer: reply } : RETRY,
  };
  return client.run(request, UNAVAILABLE);
}

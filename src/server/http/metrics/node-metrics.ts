import type { Node } from '../../../cluster/node/index.ts';
import type { TableId } from '../../../state/controller/index.ts';
import { backupMetrics } from './backup-metrics.ts';
import { flowMetrics } from './flow-metrics.ts';
import { healthMetrics } from './health-metrics.ts';
import { counter, gauge, type Metric } from './metric.ts';

/** The metrics that a node has without asking any other node. */
export function nodeMetrics(node: Node): readonly Metric[] {
  const { replicas, map, vectorCache } = node;
  const groups = [...replicas.all()];
  const led = groups.filter(({ isLeader }) => isLeader);
  const leaderless = groups.filter(({ leader }) => leader === 0);
  return [
    gauge(
      'flotilla_groups',
      'Raft groups with a replica on this node, including the controller.',
      groups.length,
    ),
    gauge('flotilla_groups_led', 'Raft groups that this node leads.', led.length),
    gauge(
      'flotilla_groups_leaderless',
      'Raft groups with a replica on this node that knows no leader. They accept no writes.',
      leaderless.length,
    ),
    gauge(
      'flotilla_replicas_stopped',
      'Replicas of this node that have stopped after an error.',
      replicas.broken.length,
    ),
    gauge(
      'flotilla_stored_response_bytes',
      'Responses that the replicas of this node keep for retries, in memory and on disk.',
      [...replicas.allData()].reduce(
        (sum, { machine: { responses } }) =>
          sum + responses.unreleasedBytes + responses.retainedBytes,
        0,
      ),
    ),
    gauge(
      'flotilla_retried_writes_max',
      'Retried writes that the fullest replica of this node remembers.',
      Math.max(0, ...Array.from(replicas.allData(), ({ machine }) => machine.responses.retried)),
    ),
    gauge(
      'flotilla_vector_cache_bytes',
      'Memory for the vectors that this node has searched.',
      vectorCache.bytes,
    ),
    gauge(
      'flotilla_vector_cache_max_bytes',
      'Its limit, beyond which searches become far slower.',
      vectorCache.bytesMax,
    ),
    counter(
      'flotilla_group_refusals_total',
      'Times that a request of this node was refused for lack of a resource, by `reason`.',
      Array.from(node.monitor.refusals, ([reason, value]) => ({ labels: { reason }, value })),
    ),
    counter(
      'flotilla_keys_total',
      'Partition keys in the requests that this node has received, by `use`, which is `read` or `write`, and by `route`, which is `local`, or `forwarded` if another node had to serve the key.',
      Object.entries(node.monitor.keyUses).flatMap(([use, counts]) =>
        Object.entries(counts).map(([route, value]) => ({ labels: { use, route }, value })),
      ),
    ),
    ...flowMetrics(node),
    ...healthMetrics(node),
    ...indexMetrics(node),
    ...backupMetrics(node),
    ...transactionMetrics(node),
    ...tableMetrics(replicas, map),
  ];
}

function transactionMetrics({ replicas, locks }: Node): readonly Metric[] {
  const led = [...replicas.allData()].filter(({ replica }) => replica.isLeader);
  return [
    gauge(
      'flotilla_transaction_locks',
      'Items that transactions have locked in groups that this node leads.',
      led.reduce((sum, { machine }) => sum + machine.ledger.lockCount, 0),
    ),
    counter(
      'flotilla_transaction_waits_total',
      'Times that a request had to wait for a transaction.',
      locks.counts.waits,
    ),
    counter(
      'flotilla_transaction_conflicts_total',
      'Times that a transaction was ended by force, because it was in the way of a request.',
      locks.counts.conflicts,
    ),
  ];
}

function indexMetrics(node: Node): readonly Metric[] {
  let changes = 0;
  let lagMs = 0;
  for (const group of node.led()) {
    changes += group.outbox.size.changes;
    lagMs = Math.max(lagMs, group.indexLagMs());
  }
  return [
    gauge(
      'flotilla_index_changes_pending',
      'Changes in groups that this node leads which global indexes have yet to apply.',
      changes,
    ),
    gauge(
      'flotilla_index_lag_seconds',
      'Time for which the oldest change has waited for a global index.',
      lagMs / 1000,
    ),
    counter(
      'flotilla_index_gathered_steps_total',
      'Deliveries to global indexes that waited for more changes, because their table was written steadily.',
      node.monitor.gatheredIndexSteps,
    ),
    counter(
      'flotilla_index_read_waits_total',
      'Reads of global indexes that waited for writes which this node had acknowledged.',
      node.monitor.indexReads.waits,
    ),
    counter(
      'flotilla_index_read_timeouts_total',
      'Reads of global indexes that stopped waiting, and may have missed such writes.',
      node.monitor.indexReads.timeouts,
    ),
    counter(
      'flotilla_fences_total',
      'Freezes after which the node has closed all connections of clients.',
      node.monitor.fences,
    ),
  ];
}

/**
 * Only the leader of a shard's group counts it, so that the sum over all nodes is the size of the
 * table.
 */
function tableMetrics(replicas: Node['replicas'], { tables }: Node['map']): readonly Metric[] {
  const sizes = new Map<TableId, { items: number; bytes: number }>();
  for (const { replica, machine } of replicas.allData()) {
    if (!replica.isCurrent) continue;
    for (const { table, state, items, bytes } of machine.shards()) {
      if (state !== 'serving') continue;
      const size = sizes.get(table) ?? { items: 0, bytes: 0 };
      sizes.set(table, { items: size.items + items, bytes: size.bytes + bytes });
    }
  }
  const samplesOf = (member: 'items' | 'bytes') =>
    tables.flatMap(({ id, spec }) => {
      const size = sizes.get(id);
      return size ? [{ labels: { table: spec.name }, value: size[member] }] : [];
    });
  return [
    gauge(
      'flotilla_table_items',
      'Items of each `table` in groups that this node leads. The sum over all nodes is the size of the table.',
      samplesOf('items'),
    ),
    gauge(
      'flotilla_table_size_bytes',
      'Size of the items of each `table` in groups that this node leads, by the rules of DynamoDB.',
      samplesOf('bytes'),
    ),
  ];
}

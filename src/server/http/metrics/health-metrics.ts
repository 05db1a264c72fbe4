import { localFaultTolerance, type Node, reachesMajority } from '../../../cluster/node/index.ts';
import { countHosts, hostsIn, type NodeName, REPLICAS } from '../../../state/controller/index.ts';
import { expiryMetrics } from './expiry-metrics.ts';
import { jobMetrics } from './job-metrics.ts';
import { gauge, histogram, type Metric } from './metric.ts';
import { regionMetrics } from './region-metrics.ts';
import { streamMetrics } from './stream-metrics.ts';
import { type Watched, watchedBy } from './watched.ts';

/** The metrics that show whether the members, the groups and the machine are healthy. */
export function healthMetrics(node: Node): readonly Metric[] {
  const watched = watchedBy(
    node.map.nodes,
    node.replicas.roster.groups,
    (id) => node.replicas.get(id) !== undefined,
  );
  return [
    ...clusterMetrics(node, watched),
    ...fitnessMetrics(node, watched),
    ...machineMetrics(node),
    ...jobMetrics(node),
    ...expiryMetrics(node),
    ...regionMetrics(node),
    ...streamMetrics(node),
  ];
}

function fitnessMetrics(node: Node, watched: Watched): readonly Metric[] {
  const { verdict } = node;
  const trips = watched.nodes.flatMap(({ name: peer }) => {
    const ms = node.roundTripMs(peer);
    return ms === undefined ? [] : { labels: { peer }, value: ms / 1000 };
  });
  return [
    gauge(
      'flotilla_node_unfit',
      '1 while the node leaves leading to others, by the `kind` of its trouble.',
      verdict ? [{ labels: { kind: verdict.kind }, value: 1 }] : [],
    ),
    gauge(
      'flotilla_peer_round_trip_seconds',
      'The slower round trips to each `peer` in the last seconds. Above twelve nodes, idle connections are left out.',
      trips,
    ),
  ];
}

function clusterMetrics(node: Node, watched: Watched): readonly Metric[] {
  const { map, replicas, self } = node;
  const hostOf = hostsIn(map.nodes);
  const isOnlyHost = countHosts(map.nodes) === 1;
  // The nodes of a host reach each other even if it is cut off, so that they would hide this from the alert.
  const peers = watched.nodes
    .filter(({ name }) => (isOnlyHost ? name !== self : hostOf(name) !== hostOf(self)))
    .map(({ name }) => ({ labels: { peer: name }, value: Number(reaches(node, name)) }));
  const majorities = watched.groups.flatMap((group) => {
    const has = reachesMajority(node, group, (name) => reaches(node, name));
    return has === undefined ? [] : { labels: { group: `${group.id}` }, value: Number(has) };
  });
  const terms = Array.from(replicas.all(), ({ group, term }) => ({
    labels: { group: `${group}` },
    value: term,
  }));
  return [
    gauge(
      'flotilla_peer_up',
      'For each other member, the `peer`: 1 if this node is connected to it, otherwise 0. The processes of a host report on each other only if there is no other host. Among more than 64 nodes, a node without a replica of the controller reports only the peers in its groups.',
      peers,
    ),
    gauge(
      'flotilla_group_majority_up',
      'For each `group` with a replica here: 1 if this node reaches a majority of its voters. It is also there, as 0, for a group of which the node reaches no replica.',
      majorities,
    ),
    gauge(
      'flotilla_replication_factor',
      'The number that `nodes replicas` shows.',
      map.replicationFactor ?? REPLICAS,
    ),
    gauge(
      'flotilla_hosts_to_spare',
      'How many further hosts the cluster can lose, as this node sees it. The minimum over the nodes that are not cut off is what the doctor says.',
      watched.groups.length > 0
        ? localFaultTolerance(node, watched.groups, (name) => reaches(node, name))
        : [],
    ),
    gauge(
      'flotilla_group_term',
      'Raft term of each `group` with a replica here. It rises with every election and hand-over.',
      terms,
    ),
  ];
}

function reaches(node: Node, name: NodeName): boolean {
  return node.levelOf(name) !== undefined;
}

function machineMetrics({ monitor, diskSpace, lostDirectory }: Node): readonly Metric[] {
  const { durations, pendingMs } = monitor.logWrites;
  const { disk, engine, files, scrub } = monitor.host();
  return [
    histogram(
      'flotilla_log_write_duration_seconds',
      'Time until a write to the log is durable and the event loop has noticed it.',
      [{ labels: {}, durations }],
    ),
    gauge(
      'flotilla_log_write_pending_seconds',
      'Age of the write to the log that is in flight. It grows while a disk hangs.',
      pendingMs / 1000,
    ),
    gauge(
      'flotilla_disk_free_bytes',
      'Free space in the file system of the data directory, measured at most 5 s ago.',
      disk?.freeBytes ?? [],
    ),
    gauge(
      'flotilla_disk_size_bytes',
      'Size of the file system of the data directory, without reserved blocks.',
      disk?.sizeBytes ?? [],
    ),
    gauge(
      'flotilla_engine_used_bytes',
      "The part of the storage engine's file that has records.",
      engine?.usedBytes ?? [],
    ),
    gauge(
      'flotilla_engine_reusable_bytes',
      "The free part of the storage engine's file, which new items take before the file grows.",
      engine?.reusableBytes ?? [],
    ),
    gauge(
      'flotilla_disk_full',
      '1 if only the reserve of the disk is left.',
      Number(diskSpace.isFull),
    ),
    gauge(
      'flotilla_directory_lost',
      '1 if files of the data directory were deleted or replaced while the node ran. It then takes no writes.',
      Number(lostDirectory !== undefined),
    ),
    gauge(
      'flotilla_records_to_delete',
      'Estimated records of deleted tables and indexes whose space this node has yet to free.',
      diskSpace.recordsToDelete,
    ),
    gauge(
      'flotilla_scrub_age_seconds',
      'Time since the scrub last completed a pass over all stored data, or since it began the first one.',
      scrub ? scrub.ageMs / 1000 : [],
    ),
    gauge('process_open_fds', 'Open files and connections; only on Linux.', files?.open ?? []),
    gauge('process_max_fds', 'Limit of open files and connections.', files?.max ?? []),
  ];
}

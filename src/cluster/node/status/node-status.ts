import { hash32, utf8 } from '../../../base/bytes/index.ts';
import { derived } from '../../../base/collections/index.ts';
import type { FeatureLevel } from '../../../base/levels/index.ts';
import type { Monitor, Vitals } from '../../../base/monitor/index.ts';
import { voters } from '../../../raft/index.ts';
import {
  type ClusterMap,
  type NodeName,
  type TableId,
  WEIGHED_SEGMENT_BYTES,
} from '../../../state/controller/index.ts';
import { isBacklog } from '../../../state/store/index.ts';
import type { Replica } from '../../group/index.ts';
import type { Peers } from '../../wire/index.ts';
import type { DataService } from '../data/data-service.ts';
import type { DiskSpaceMonitor } from '../hosting/disk-space-monitor.ts';
import type { Health } from '../hosting/health.ts';
import { voterSetsOf } from '../hosting/majority.ts';
import type { DataReplica, Replicas } from '../hosting/replicas.ts';
import { quarantineText } from '../records/quarantine.ts';
import type { CompactionProgress } from '../report/compaction-progress.ts';
import { sum } from '../report/copies.ts';
import type { BriefRequest, GroupStatus, NodeStatus } from '../report/node-report.ts';
import type { OptionMistake } from '../report/option-mistakes.ts';

export const namesOf = derived((nodes: ClusterMap['nodes']) => {
  const names = nodes.map(({ name }) => name);
  return { names, digest: hash32(utf8(names.join(' ')), 0) };
});

interface ReportedParts {
  readonly replicas: Replicas;
  readonly data: DataService;
  readonly diskSpace: DiskSpaceMonitor;
  readonly health: Health;
  readonly compactor: { readonly progress: CompactionProgress | undefined };
  readonly members: { mistakes(): readonly OptionMistake[] };
}

interface Reporter {
  readonly self: NodeName;
  readonly level: FeatureLevel;
  readonly monitor: Monitor;
  readonly peers: Pick<Peers, 'isUp' | 'lookupTroubles'>;
  readonly map: () => ClusterMap;
  readonly loss: () => string | undefined;
  readonly isRedundant: () => boolean;
}

export function nodeStatus(
  { replicas, data, diskSpace, health, compactor, members }: ReportedParts,
  { self, level, monitor, peers, map, loss, isRedundant }: Reporter,
  request?: readonly TableId[] | BriefRequest,
): NodeStatus {
  const { tables, onlyLed, nodes }: BriefRequest =
    request && !('length' in request) ? request : { tables: request };
  const reported = [...replicas.all()].filter(({ isLeader }) => isLeader || !onlyLed);
  const groups = reported.map((replica) => {
    const { config } = replica.raft;
    const { commit, followers } = replica.status;
    const nodesOf = (some: readonly { readonly id: number }[]) =>
      some.flatMap(({ id }) => replicas.nodeOf(replica.group, id) ?? []);
    const needSnapshots = followers
      .filter(({ state }) => state === 'snapshot')
      .flatMap((one) => nodesOf([one]).map((node) => [node, one.snapshotIndex] as const));
    return {
      id: replica.group,
      isLeader: replica.isLeader,
      term: replica.term,
      commit,
      applied: replica.state.appliedIndex,
      voters: nodesOf(voters(config)),
      learners: nodesOf(config.learners),
      ...notableVoters(replicas, replica),
      ...(needSnapshots.length > 0 && { needSnapshots: Object.fromEntries(needSnapshots) }),
      changing: replicas.isChanging(replica.group),
      quarantined: loss() === undefined ? reasonOf(replicas, replica) : 'without its files',
      behindSeconds: Object.fromEntries(
        replica.behind.flatMap(({ id, ms }) => {
          const node = replicas.nodeOf(replica.group, id);
          return node === undefined ? [] : [[node, Math.round(ms / 1000)]];
        }),
      ),
      ...shardsIn(replicas.data(replica.group), data, tables),
      ...(onlyLed && segmentsIn(replicas.data(replica.group))),
    };
  });
  if (onlyLed) return { groups, damage: [] };
  const stopped = replicas.broken.map(({ replica, reason }) => ({ group: replica.group, reason }));
  const unreached = map().nodes.flatMap(({ name }) =>
    name === self || peers.isUp(name) ? [] : name,
  );
  const mistakes = members.mistakes();
  return {
    groups,
    ...(mistakes.length > 0 && { mistakes }),
    damage: replicas.damage,
    level,
    stopped,
    diskFull: diskSpace.isFull,
    recordsToDelete: diskSpace.recordsToDelete || undefined,
    compaction: compactor.progress,
    lostDirectory: loss(),
    isRedundant: isRedundant() || undefined,
    unfit: health.verdict,
    transactions: { ...data.locks.counts },
    ...briefVitals(monitor.vitals(), map(), nodes),
    arrivals: {
      bytesPerSecond: replicas.snapshots.receivedPerSecond,
      bytes: Object.fromEntries(replicas.snapshots.arriving),
      withoutRoom: replicas.snapshots.withoutRoom,
    },
    recovering: replicas.controller?.machine.isRebuilding ?? false,
    ...(unreached.length > 0 && { unreached }),
    ...(peers.lookupTroubles.size > 0 && { lookups: [...peers.lookupTroubles.values()] }),
  };
}

/** Every node sees the files of all others as a rule, so that these lists together grow with the square of the cluster. */
export function briefVitals(
  vitals: Vitals,
  map: ClusterMap,
  nodes: BriefRequest['nodes'],
): Pick<NodeStatus, 'vitals' | 'unseen'> {
  const { backupStore } = vitals;
  const { names, digest } = namesOf(map.nodes);
  if (!backupStore || digest !== nodes) return { vitals };
  const seen = new Set(backupStore.sees);
  const unseen = names.filter((name) => !seen.has(name));
  // The last probe may have found a node that is removed by now.
  if (unseen.length >= seen.size || seen.size + unseen.length !== names.length) return { vitals };
  return { vitals: { ...vitals, backupStore: { ...backupStore, sees: [] } }, unseen };
}

/** Undoes {@link briefVitals}. */
export function expandBriefVitals(report: NodeStatus, { nodes }: ClusterMap): NodeStatus {
  const { vitals, unseen } = report;
  if (!unseen || !vitals?.backupStore) return report;
  const { names } = namesOf(nodes);
  const left = new Set(unseen);
  const sees = left.size > 0 ? names.filter((name) => !left.has(name)) : names;
  return { ...report, vitals: { ...vitals, backupStore: { ...vitals.backupStore, sees } } };
}

/** Nearly all groups are at rest, and `voters` says everything about them. */
function notableVoters(replicas: Replicas, replica: Replica): Pick<GroupStatus, 'voterSets'> {
  if (!replica.isLeader) return {};
  const voterSets = voterSetsOf(replicas, replica);
  const isAtRest = voterSets.length === 1 && !replicas.isChanging(replica.group);
  return isAtRest && voterSets.flat().every(({ counts }) => counts) ? {} : { voterSets };
}

function shardsIn(
  held: DataReplica | undefined,
  data: DataService,
  tables: readonly TableId[] | undefined,
): Pick<GroupStatus, 'shards' | 'sums' | 'isUnmeasured' | 'indexLagMs'> {
  if (!held?.replica.isLeader) return { shards: [] };
  const { machine, replica } = held;
  const loads = data.rates.ratesOf(replica.group);
  const listed = tables?.flatMap((table) => [...machine.shards(table)]) ?? [...machine.shards()];
  const shards = listed.map(({ id, items, bytes }) => ({
    id,
    items,
    bytes,
    perSecond: loads.get(id) ?? 0,
  }));
  const { items, bytes } = machine.summed.sums;
  return {
    shards,
    sums: { items, bytes, perSecond: sum([...loads.values()]) },
    ...(items > 0 && !data.rates.isMeasured(replica.group) && { isUnmeasured: true }),
    indexLagMs: replica.isCurrent ? data.indexLagMs(held) : undefined,
  };
}

function segmentsIn(held: DataReplica | undefined): Pick<GroupStatus, 'segments'> {
  const segments = [...(held?.machine.journal.segments() ?? [])]
    .filter((one) => one.bytes >= WEIGHED_SEGMENT_BYTES && !isBacklog(one))
    .map(({ stream, shard, epoch, bytes }) => ({ stream, shard, epoch, bytes }));
  return segments.length > 0 ? { segments } : {};
}

function reasonOf(replicas: Replicas, replica: Replica): string {
  const record = replicas.quarantineOf(replica.id);
  return record ? quarantineText(record) : '';
}

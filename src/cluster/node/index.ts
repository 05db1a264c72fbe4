/**
 * One server: replicas of many groups over one log, one engine and one connection to each other node, with another connection for large
 * messages.
 *
 * In: an identity (a data directory), the ports, an engine. Out: a `Node` that forms or joins its cluster, keeps its replicas,
 * serves other nodes, and lets routers ask any node (`Cluster` in router/). Assumed: the data directory belongs to this process
 * alone, and `fatal` terminates the process. Promised: a directory that does not belong to the cluster is refused in one line and
 * harms nothing (C7). Replicas exist only where the controller's records have them (C6). Memory for unsent messages is bounded.
 *
 * Begin with `node.ts`, which runs the parts that `parts.ts` puts together. `records/` has the small files of the data directory,
 * `hosting/` runs the replicas, `data/` serves reads and proposals, `controller/` serves the map, `status/` reports, `events/` logs what happens, `repair/` finds
 * and repairs bad replicas, `compaction/` gives space back, and `members/` forms and joins the cluster and moves replicas. Each has the definitions of the RPC
 * services that it handles, and `rpc/` carries them between nodes.
 */

export type { PeerAddress } from '../wire/index.ts';
export type { CompactionAnswer, CompactionRequest } from './compaction/compactor.ts';
export type { CompactionPlan } from './compaction/plan.ts';
export { type CompactionProgress, isRunning } from './compaction/progress.ts';
export { hostsToSpare, reachesMajority } from './hosting/majority.ts';
export type { DataReplica } from './hosting/replicas.ts';
export { JUMP_HOLD_MS } from './members/cluster-clock.ts';
export { Node, type NodeStartOptions } from './node.ts';
export type { NodeLimits } from './options.ts';
export { folderOfProcess, foreignNames, processOfFolder } from './records/fresh-volume.ts';
export { openIdentity, readCluster, readIdentity, refuseForeign } from './records/identity.ts';
export { quarantineAll } from './records/lost-engine.ts';
export { readRoster } from './records/roster.ts';
export { StartError } from './records/start-error.ts';
export { type Consent, forgetNodes } from './repair/forget.ts';
export {
  type ArchiveTask,
  type ArchiveTasks,
  type ArchiveWorker,
  type ReportedSegment,
  type SurveyRequest,
  type SurveyResponse,
  TASK_POLL_MS,
  type TaskRequest,
  type TaskState,
} from './rpc/archive-tasks.ts';
export type { BucketQuestion, BucketView } from './rpc/bucket-views.ts';
export type { Absence } from './status/answers.ts';
export type { CopyProgress } from './status/copies.ts';
export type { ClusterEvent, ClusterEvents } from './status/events.ts';
export type { MayScan } from './status/hidden-hashes.ts';
export type { ClusterHistory } from './status/history.ts';
export type { Hole } from './status/holes.ts';
export type { LargePartition } from './status/large-partitions.ts';
export type { ClusterProfiles } from './status/profiles.ts';
export { membersOf } from './status/quorum.ts';
export type { StatusPage } from './status/reports.ts';
export type { ClusterRequest, ClusterRequests, ShownKey } from './status/requests.ts';
export type { ClusterStatus, ShardRange } from './status/status.ts';
export { drainObstacle, quorumsIn, quorumsNeeding, toleranceOf } from './status/tolerance.ts';
export type { NodeVitals } from './status/vitals.ts';

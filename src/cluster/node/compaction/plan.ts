import type { NodeName } from '../../../state/controller/index.ts';
import type { EngineUsage } from '../../../storage/engine/index.ts';
import { faultTolerance, membersOf, type Quorum } from '../quorum/quorum.ts';
import type { ClusterStatus } from '../report/cluster-status.ts';
import { isRunning } from '../report/compaction-progress.ts';
import { quorumsIn } from '../report/tolerance.ts';
import { type DiskUsage, hasEnoughSpace, spaceNeedOf } from './disk-usage.ts';

const MIB = 1024 * 1024;

/** The prospects of a compaction of one node, in bytes. */
export interface CompactionPlan extends EngineUsage {
  /** The free space that the file system must have: for the used bytes, the log, and the reserves of the host's processes. */
  readonly neededBytes: number;
  /** Null if the file system does not report them. */
  readonly freeBytes: number | null;
  /** Whether the node is still deleting records. It then gains more and needs less than these figures say. */
  readonly isDeleting: boolean;
  /** Why it must not begin now. Undefined if it may. */
  readonly refusal?: string | undefined;
}

/** The room is judged only when nothing is left to delete, which a compaction waits for before it writes anything. */
export function planOf(self: NodeName, room: DiskUsage, isDeleting: boolean): CompactionPlan {
  const { usedBytes = 0, reusableBytes = 0 } = room.engine ?? {};
  const need = spaceNeedOf(room);
  const { neededBytes, freeBytes } = need;
  const [needed, free] = [Math.ceil(neededBytes / MIB), Math.floor(freeBytes / MIB)];
  const where = need.of ? ` on the file system of its ${need.of}` : '';
  return {
    usedBytes,
    reusableBytes,
    neededBytes,
    freeBytes: Number.isFinite(freeBytes) ? freeBytes : null,
    isDeleting,
    refusal:
      hasEnoughSpace(need) || isDeleting
        ? undefined
        : `node ${self} needs ${needed} MiB of free space${where}, and has ${free} MiB`,
  };
}

/** Why the cluster is not in a state in which this node may be compacted. Undefined if it is. */
export function clusterRefusal(self: NodeName, status: ClusterStatus): string | undefined {
  const busy = status.nodes.find(({ compaction }) => isRunning(compaction));
  if (busy) return `node ${busy.name} is being compacted: wait for it, or stop it with --cancel`;
  const quorumOf = quorumsIn(status);
  const own = status.groups.filter(({ lag }) => self in lag);
  return own.flatMap((group) => groupRefusal(self, group, quorumOf(group)) ?? [])[0];
}

/** A group of one or two voters can never lose one. It only has to be complete, since the node keeps voting. */
function groupRefusal(
  self: NodeName,
  group: ClusterStatus['groups'][number],
  quorum: Quorum,
): string | undefined {
  const { id, leader, changing, stopped, quarantined } = group;
  const broken = stopped[self] ?? quarantined[self];
  if (broken !== undefined) return `the replica of group ${id} on ${self} does not work: ${broken}`;
  const refusal = (reason: string) => `group ${id} could not lose node ${self}: ${reason}`;
  const missing = membersOf(quorum, false).filter((node) => node !== self);
  if (missing.length > 0 && faultTolerance(quorum, [self]) < 0)
    return refusal(`its replica on ${missing.join(', ')} is down, far behind or without room`);
  if (leader === '') return refusal('it has no leader');
  if (changing) return refusal('its members are changing');
  const [cut] = quorum.cuts ?? [];
  return cut && faultTolerance(quorum, [self]) < 0
    ? refusal(`${cut[0]} has no connection to ${cut[1]}`)
    : undefined;
}

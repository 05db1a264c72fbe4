import { type Disk, DiskError, NEVER } from '../../base/ports/index.ts';
import type { Index, ReplicaId } from '../../raft/index.ts';
import { DISK_RESERVE_BYTES, type ReplicaStates } from '../../storage/engine/index.ts';
import {
  type FoundLog,
  type LogDamage,
  openLog,
  type RecoveredReplica,
  type WriteAheadLog,
} from '../../storage/log/index.ts';
import type { NodeOptions } from './options.ts';
import {
  type ClusterRecord,
  completeCluster,
  completeIdentity,
  isComplete,
  readCluster,
  refusingFullDisk,
} from './records/identity.ts';
import { beginAfterLoss, dropOlderLineage, type Lineage, readLineage } from './records/lineage.ts';
import {
  completeQuarantine,
  type QuarantineRecord,
  quarantine,
  quarantineState,
  readQuarantine,
} from './records/quarantine.ts';
import { RollbackDetector } from './records/rollback-detector.ts';
import {
  EMPTY_ROSTER,
  firstRoster,
  type Roster,
  readRoster,
  replicasOn,
  writeRoster,
} from './records/roster.ts';
import { lostText } from './records/small-file.ts';
import { StartError } from './records/start-error.ts';

const LOG_DIRECTORY = 'log';
/** An id that no replica has. */
const NOBODY = 0;

/** The records that a node finds in its data directory. */
export interface OpenedDirectory {
  readonly cluster: ClusterRecord | undefined;
  readonly roster: Roster;
  /**
   * Whether the roster was lost. Then this is the first roster of the cluster, and only replicas that are in the log may be opened by it.
   */
  readonly isRosterLost: boolean;
  readonly inQuarantine: readonly QuarantineRecord[];
  readonly log: WriteAheadLog;
  readonly recovered: ReadonlyMap<ReplicaId, RecoveredReplica>;
  readonly lineage: Lineage;
  readonly rollbacks: RollbackDetector;
}

/**
 * Opens the log and checks that the log, the small records and the engine belong together (F8). The parts that are left show what is
 * missing. A missing part is restored from its copy or from the cluster. If neither has it, the replicas that need it are put in
 * quarantine. If that is not safe, the start is refused: the promise rejects with {@link StartError}, and nothing was changed.
 */
export async function openDirectory(
  options: NodeOptions,
  states: ReplicaStates,
): Promise<OpenedDirectory> {
  const { disk, random, fatal, identity, notice, limits = {}, buggify = NEVER } = options;
  const cluster = await readCluster(disk);
  const found = await readRoster(disk);
  const wasComplete = await isComplete(disk);
  let inQuarantine = await readQuarantine(disk, wasComplete);
  const durable = states.durableIndexes();
  const roster = cluster ? (found ?? firstRoster(cluster)) : EMPTY_ROSTER;
  let isRosterLost = false;
  let isBegun = false;
  let own: readonly ReplicaId[] = [];
  /** Why the whole log is lost, if it is. */
  let lost: string | undefined;

  const onFound = (inLog: FoundLog): LogDamage | undefined => {
    const held = new Set([...inLog.replicas, ...durable.keys()]);
    isBegun = inLog.isBegun;
    if (!cluster && (held.size > 0 || inQuarantine.length > 0)) {
      throw new StartError(lostText('cluster'));
    }
    // This build writes the roster before the record of the cluster. The level 1 build wrote it shortly after, when the log was still empty.
    const hasStates = [...durable.values()].some((index) => index > 0);
    isRosterLost = cluster !== undefined && !found && (isBegun || hasStates);
    if (isRosterLost && inLog.damage.some(({ replicas }) => !replicas)) {
      throw new StartError(`${lostText('replicas')}. The log is damaged, too`);
    }
    own = [...new Set([...replicasOn(roster, identity.name), ...held])];
    if (isBegun || inLog.damage.length > 0 || !(wasComplete || hasStates)) return undefined;
    lost = 'there are no batches any more';
    return { file: LOG_DIRECTORY, offset: 0, reason: lost, replicas: undefined };
  };

  // Builds before 0.2.0 kept snapshots in files.
  await disk.remove('snapshots');
  const opened = await refusingFullDisk(() =>
    openLog(disk, LOG_DIRECTORY, {
      onFatal: fatal,
      onFound,
      writeTimes: options.monitor.logWrites,
      onDamage: async (damage) => {
        inQuarantine = await quarantine(disk, inQuarantine, damage, own);
      },
      random,
      buggify,
      reserveBytes: limits.diskReserveBytes ?? DISK_RESERVE_BYTES,
      isSparse: limits.isLogSparse,
      ...(limits.logSegmentBytes !== undefined && { segmentBytes: limits.logSegmentBytes }),
      ...(limits.logSegmentsMax !== undefined && { segmentsMax: limits.logSegmentsMax }),
    }),
  );
  const { log, torn } = opened;
  if (torn) notice(`${torn.file} ends at byte ${torn.offset} in a write that was never finished`);
  if (lost !== undefined) await beginAfterLoss(disk, own, lost);
  const lineage = await readLineage(disk);
  const recovered = lineage.leavesLog
    ? await dropOlderLineage(disk, lineage, log, opened.replicas)
    : opened.replicas;
  if (isRosterLost)
    notice('the file replicas is missing: this node asks the cluster what it holds');
  const named = replicasOn(roster, identity.name);
  for (const { replica, reason } of lostStates(recovered, durable, inQuarantine)) {
    // If the replica has been removed from this node, the engine may have deleted more of it than the log.
    if (!isRosterLost && !named.includes(replica)) continue;
    notice(`replica ${replica} begins anew: ${reason}`);
    await quarantineState(disk, inQuarantine, replica, reason);
    inQuarantine = await readQuarantine(disk);
  }
  if (!isBegun) await begin(log);
  await complete(disk, notice, async () => {
    if (cluster && !found && !isRosterLost) await writeRoster(disk, roster);
    return completeQuarantine(disk, inQuarantine);
  });
  const rollbacks = await RollbackDetector.open(disk, options.clock);
  return { cluster, roster, isRosterLost, inQuarantine, log, recovered, lineage, rollbacks };
}

/**
 * Yields replicas with entries that are neither in the engine nor in the log, because the engine was lost or replaced by an older one
 * (F28).
 */
function* lostStates(
  recovered: ReadonlyMap<ReplicaId, RecoveredReplica>,
  durable: ReadonlyMap<ReplicaId, Index>,
  inQuarantine: readonly QuarantineRecord[],
): Iterable<{ readonly replica: ReplicaId; readonly reason: string }> {
  for (const [replica, { compacted }] of recovered) {
    const index = durable.get(replica) ?? 0;
    const isKnown = inQuarantine.some((one) => one.replica === replica && one.isToBeCleared);
    if (index >= compacted.index || isKnown) continue;
    const reason = `the engine ends at entry ${index} and the log begins after ${compacted.index}, so that what lies between is lost`;
    yield { replica, reason };
  }
}

/** Writes a first batch. From then on, a log without any batch is known to be lost, together with its votes (F29). */
function begin(log: WriteAheadLog): Promise<void> {
  return new Promise((resolve) => {
    log.append(NOBODY, { hardState: { term: 0, vote: 0, commit: 0 } }, resolve);
    log.remove(NOBODY);
    log.flush();
  });
}

/** Restores missing or damaged small records from their copies. If the disk is full, the next start tries again. */
async function complete(
  disk: Disk,
  notice: (message: string) => void,
  first: () => Promise<boolean>,
): Promise<void> {
  const steps: readonly [string, () => Promise<boolean>][] = [
    ['quarantine', first],
    ['cluster', () => completeCluster(disk)],
    // This record comes last, because it says that the others are there.
    ['identity', () => completeIdentity(disk)],
  ];
  try {
    for (const [name, step] of steps) {
      if (await step())
        notice(`the file ${name} was missing or damaged, and is there again from its copy`);
    }
  } catch (error) {
    if (!(error instanceof DiskError && error.code === 'full')) throw error;
  }
}

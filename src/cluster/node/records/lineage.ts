import type { Disk } from '../../../base/ports/index.ts';
import type { ReplicaId } from '../../../raft/index.ts';
import type { LogDamage, RecoveredReplica, WriteAheadLog } from '../../../storage/log/index.ts';
import type { Progress } from '../../wire/index.ts';
import { type QuarantineRecord, quarantine, readQuarantine } from './quarantine.ts';
import { readRecord, writeWithCopy } from './small-file.ts';

const FILE = 'lineage';

/** Counts how often this directory was found to be an older copy of itself (F28). */
export interface Lineage {
  readonly number: number;
  /** The next start must drop what the log holds of replicas up to `promised`, because it is from before the last such finding. */
  readonly leavesLog: boolean;
  /** The highest id of a replica that may have made promises. The copy does not know all of them. */
  readonly promised: ReplicaId;
  readonly reason: string;
}

const FIRST: Lineage = { number: 0, leavesLog: false, promised: 0, reason: '' };

export async function readLineage(disk: Disk): Promise<Lineage> {
  return ((await readRecord(disk, FILE)) as Lineage | undefined) ?? FIRST;
}

/**
 * Begins a new lineage, because other nodes remember a longer log of this directory. Its replicas may have made promises that are not in
 * it. From the next start on they are in quarantine. Their data stays until their groups have replaced them.
 */
export async function beginLineage(
  disk: Disk,
  { lineage, replica }: Progress,
  reason: string,
  own: readonly ReplicaId[],
): Promise<void> {
  await quarantine(disk, await readQuarantine(disk), [damageOf(reason)], own);
  const promised = Math.max(replica, ...own);
  const next: Lineage = { number: lineage + 1, leavesLog: true, promised, reason };
  await writeWithCopy(disk, FILE, next);
}

/**
 * Begins a new lineage, because this node has noticed that its log is gone. Its replicas are in quarantine already, so the other nodes need
 * not refuse it.
 */
export async function beginAfterLoss(
  disk: Disk,
  own: readonly ReplicaId[],
  reason: string,
): Promise<void> {
  const { number, promised } = await readLineage(disk);
  const next: Lineage = {
    number: number + 1,
    leavesLog: false,
    promised: Math.max(promised, ...own),
    reason,
  };
  await writeWithCopy(disk, FILE, next);
}

/** Puts a replica in quarantine that the node received after the copy was made. Its group relies on promises that are not here. */
export function quarantineForgotten(
  disk: Disk,
  { reason }: Lineage,
  known: readonly QuarantineRecord[],
  replica: ReplicaId,
): Promise<readonly QuarantineRecord[]> {
  return quarantine(disk, known, [damageOf(reason)], [replica]);
}

function damageOf(reason: string): LogDamage {
  return { file: '', offset: 0, reason, replicas: undefined };
}

/**
 * Removes the replicas of the older lineage from the log. Must be called before any replica is opened. Resolves with the replicas that
 * stay, once this step need not be repeated. Replicas with higher ids stay, because an older build, which does not know lineages, may have
 * run in the meantime and been given new ones.
 */
export async function dropOlderLineage(
  disk: Disk,
  lineage: Lineage,
  log: WriteAheadLog,
  recovered: ReadonlyMap<ReplicaId, RecoveredReplica>,
): Promise<ReadonlyMap<ReplicaId, RecoveredReplica>> {
  const left = [...recovered.keys()].filter((replica) => replica <= lineage.promised);
  for (const replica of left) log.remove(replica);
  const [first] = left;
  if (first !== undefined) {
    await new Promise<void>((resolve) => {
      log.append(first, {}, resolve);
      log.flush();
    });
  }
  await writeWithCopy(disk, FILE, { ...lineage, leavesLog: false } satisfies Lineage);
  return new Map([...recovered].filter(([replica]) => replica > lineage.promised));
}

import type { Disk } from '../../../base/ports/index.ts';
import type { ReplicaId } from '../../../raft/index.ts';
import type { ReplicaStates } from '../../../storage/engine/index.ts';
import type { LogDamage, RecoveredReplica, WriteAheadLog } from '../../../storage/log/index.ts';
import { lostText, readRecord, repairRecord, writeWithCopy } from './small-file.ts';
import { StartError } from './start-error.ts';

const QUARANTINE_FILE = 'quarantine';

/** A replica that has lost a part of its log (L2) or whose state is wrong (S3). It never votes or acknowledges again. */
export interface QuarantineRecord {
  readonly replica: ReplicaId;
  /** How often its log was found damaged or its state found wrong. */
  readonly times: number;
  /** The last place of damage in the log. Empty if the state was wrong. */
  readonly file: string;
  readonly offset: number;
  readonly reason: string;
  /** The state and the rest of the log have to be deleted before the replica is opened. */
  readonly isToBeCleared: boolean;
}

/**
 * `isExpected` says that this directory had a record. If it is missing, it was lost, and does not mean that no replica is in quarantine.
 */
export async function readQuarantine(
  disk: Disk,
  isExpected = false,
): Promise<readonly QuarantineRecord[]> {
  const found = (await readRecord(disk, QUARANTINE_FILE)) as QuarantineRecord[] | undefined;
  if (!found && isExpected) throw new StartError(lostText(QUARANTINE_FILE));
  return found ?? [];
}

/** Makes sure that the record and its copy exist. Resolves with true if the record itself was lost. */
export async function completeQuarantine(
  disk: Disk,
  known: readonly QuarantineRecord[],
): Promise<boolean> {
  if ((await readRecord(disk, QUARANTINE_FILE)) !== undefined) {
    return repairRecord(disk, QUARANTINE_FILE);
  }
  await writeWithCopy(disk, QUARANTINE_FILE, known);
  return false;
}

/**
 * Adds the replicas of `damage` permanently. Must be called before any of them runs. `own` are all replicas of this node; they are added
 * where the log cannot tell which ones are damaged.
 */
export async function quarantine(
  disk: Disk,
  known: readonly QuarantineRecord[],
  damage: readonly LogDamage[],
  own: readonly ReplicaId[],
): Promise<readonly QuarantineRecord[]> {
  const records = new Map(known.map((record) => [record.replica, record]));
  const added = new Set<ReplicaId>();
  for (const { file, offset, reason, replicas } of damage) {
    for (const replica of replicas ?? own) {
      if (added.has(replica)) continue;
      added.add(replica);
      const { times = 0, isToBeCleared = false } = records.get(replica) ?? {};
      records.set(replica, { replica, times: times + 1, file, offset, reason, isToBeCleared });
    }
  }
  await writeWithCopy(disk, QUARANTINE_FILE, [...records.values()]);
  return [...records.values()];
}

/** Adds a replica whose state is wrong. The next start deletes its state and its log. */
export async function quarantineState(
  disk: Disk,
  known: readonly QuarantineRecord[],
  replica: ReplicaId,
  reason: string,
): Promise<void> {
  const times = 1 + (known.find((record) => record.replica === replica)?.times ?? 0);
  const others = known.filter((record) => record.replica !== replica);
  const record = { replica, times, file: '', offset: 0, reason, isToBeCleared: true };
  await writeWithCopy(disk, QUARANTINE_FILE, [...others, record]);
}

/** Deletes the state and the log of replicas whose states were wrong. They start empty and get a snapshot (S3). */
export async function clearWrongStates(
  known: readonly QuarantineRecord[],
  states: ReplicaStates,
  log: WriteAheadLog,
  disk: Disk,
): Promise<readonly QuarantineRecord[]> {
  const wrong = known.filter(({ isToBeCleared }) => isToBeCleared);
  if (wrong.length === 0) return known;
  const hardState = { term: 0, vote: 0, commit: 0 };
  for (const { replica } of wrong) {
    await (await states.open(replica)).remove();
    await new Promise<void>((resolve) => {
      // A reset would not do, because it cannot go back to before the place up to which the log was trimmed.
      log.remove(replica);
      log.append(replica, { hardState }, resolve);
      log.flush();
    });
  }
  // Everything that was to be deleted is deleted.
  const records = known.map((record) => ({ ...record, isToBeCleared: false }));
  await writeWithCopy(disk, QUARANTINE_FILE, records);
  return records;
}

export function quarantineText(record: QuarantineRecord): string {
  return `quarantined: ${causeText(record)}`;
}

export function causeText({ file, offset, reason }: QuarantineRecord): string {
  return file === '' ? reason : `${file} is damaged at byte ${offset}: ${reason}`;
}

/** Leaves out replicas whose state was wrong, because their log is deleted together with the state. */
export function withoutWrong(
  recovered: ReadonlyMap<ReplicaId, RecoveredReplica>,
  inQuarantine: readonly QuarantineRecord[],
): ReadonlyMap<ReplicaId, RecoveredReplica> {
  const left = new Map(recovered);
  for (const { replica, isToBeCleared } of inQuarantine) if (isToBeCleared) left.delete(replica);
  return left;
}

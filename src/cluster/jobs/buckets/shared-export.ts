import { hexU32 } from '../../../base/bytes/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import type {
  ClusterMap,
  RestoreSource,
  TransferSharing,
} from '../../../state/controller/index.ts';
import type { HashRange } from '../../../state/item/index.ts';
import { bytesOfSource, type ExportPlan, filesOfSource } from '../../backups/index.ts';
import {
  type ExportState,
  FILES_IN_ONE,
  finishExport,
  openOutput,
  writeFiles,
} from './export-writer.ts';
import { SHARES_PER_NODE } from './share-leases.ts';
import type { ShareTask } from './share-task.ts';
import type { TransferTask } from './transfer-task.ts';

// An export that all nodes write (P11). Its hashes are cut into shares, each of which has checkpoints and files of its own. The name of a
// file is a number whose first digits are those of its share, so that the names have the order of the keys.

/** Each share is in the map, and each of its files changes the map. */
const SHARES_MAX = 64;
const SHARE_DIGITS = String(SHARES_MAX - 1).length;

/**
 * On the controller's leader: cuts an export into shares, and marks its folder in the bucket. Resolves with undefined if it is too small
 * for several, since each one ends with a small file, and reads a file of every run that others read too.
 */
export async function listingOfExport(
  task: TransferTask,
  plan: ExportPlan,
  source: RestoreSource,
  { nodes }: ClusterMap,
): Promise<TransferSharing['listing']> {
  if (nodes.length === 1 || plan.filter?.hash !== undefined) return undefined;
  const { backups, thresholds, buggify } = task.context;
  const fileBytes = thresholds.backupFileBytes;
  const { parts, runs } = await task.watched(filesOfSource(backups.catalogue.access, source));
  const bytes = bytesOfSource({ parts, runs });
  const readByAll = runs.reduce((sum, run) => sum + Math.min(run.bytes, fileBytes), 0);
  const worth = Math.floor(bytes / Math.max((FILES_IN_ONE / 2) * fileBytes, readByAll / 2));
  const least = buggify('jobs: all work of the archive is shared') ? nodes.length : 0;
  const shares = Math.min(SHARES_MAX, SHARES_PER_NODE * nodes.length, Math.max(least, worth));
  if (shares < 2) return undefined;
  await openOutput(task, plan, 'mark');
  const boundOf = (i: number) => `${hexU32(Math.floor((i * 2 ** 32) / shares))}00000000`;
  const ranges = Array.from(
    { length: shares },
    (_, i): HashRange => ({ hashStart: boundOf(i), hashEnd: i + 1 < shares ? boundOf(i + 1) : '' }),
  );
  return { file: await task.folder.putDocument('ranges', ranges), shares };
}

/** Writes a share from its last checkpoint to its end. The share after the last one stands for the manifests. */
export async function workOnExport(task: ShareTask, plan: ExportPlan): Promise<void> {
  const { folder, index, job } = task;
  const { source, sharing } = job;
  invariant(!!source && !!sharing?.listing, `the export ${job.id} has shares and no source`);
  const target = await openOutput(task, plan, 'find');
  const range = (await folder.getDocument<HashRange[]>(sharing.listing.file))[index];
  if (!range) {
    const states = await task.checkpointsOf<ExportState>(sharing);
    const time = Math.max(...states.map((state) => state.time));
    return finishExport(task, target, { files: states.flatMap(({ files }) => files), time });
  }
  const { checkpoint, counts } = task.share;
  await writeFiles(task, target, source, {
    range,
    namePrefix: String(index).padStart(SHARE_DIGITS, '0'),
    state: checkpoint && (await folder.getDocument<ExportState>(checkpoint)),
    counts,
    save: (state, progress) => task.saveShare(state, progress),
  });
  await task.finishShare();
}

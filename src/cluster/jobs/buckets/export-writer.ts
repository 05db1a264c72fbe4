import { ITEM_COST_BYTES } from '../../../base/budgets/index.ts';
import { compareBytes, utf8 } from '../../../base/bytes/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import { CLOCK_ERROR_MS, fromMs, StoreError, toMs } from '../../../base/ports/index.ts';
import type { ClusterMap, RestoreSource } from '../../../state/controller/index.ts';
import {
  ALL_HASHES,
  decodeBase64,
  decodeStoredItem,
  encodeBase64,
  shareOf,
} from '../../../state/item/index.ts';
import type { ExportedFile, ExportPlan, KeyVersion, NamedBucket } from '../../backups/index.ts';
import {
  archiveFolder,
  exportFolderOf,
  hashOf,
  isRestorableTo,
  itemsFrom,
  TransferError,
} from '../../backups/index.ts';
import type { TransferTask } from './transfer-task.ts';

interface ExportState {
  readonly files: readonly (ExportedFile & { readonly bytes: number })[];
  /** The key of the first item that no file has, in Base64. Undefined: the files have all items. */
  readonly next: string | undefined;
  /** When the last file was written. It is the end of the export, so that all leaders write the same manifests. */
  readonly time: number;
}

/** The uncompressed size of a data file, as a multiple of the file size of the backup store. It is in memory until it is complete. */
const FILES_IN_ONE = 8;

/** The items of an export in the archive. Undefined: the archive has not reached its time yet. */
export async function sourceOfExport(
  { context: { backups } }: TransferTask,
  { archive, stamp: asked }: ExportPlan,
  map: ClusterMap,
): Promise<RestoreSource | undefined> {
  const head = await backups.head(map);
  const table = head?.tables.find(({ id }) => id === archive);
  if (!head || !table)
    throw new TransferError(
      'PointInTimeRecoveryUnavailable',
      'The archive of the table has ended before it reached the time of the export',
    );
  if (table.deletedAt === undefined) {
    if (backups.isInDoubt(head)) return undefined;
    // The archive would reach the time of a wrong clock late or never, and with another state (P17).
    if (asked > Math.max(table.sealed, fromMs(backups.now())) + fromMs(CLOCK_ERROR_MS))
      throw new TransferError('InvalidExportTime', 'The clock was ahead when the export began');
    if (table.sealed < asked) return undefined;
  }
  const stamp = Math.min(asked, table.sealed);
  if (!isRestorableTo(table, stamp))
    throw new TransferError(
      'InvalidExportTime',
      'The archive of the table lacks the time of the export',
    );
  return { folder: archiveFolder(head.archive), index: table.index, stamp };
}

/**
 * Writes the files of an export that are missing, and then its manifests (P11). The name and the content of a file follow from the source
 * alone, so that a deposed leader writes the same files, and `data/` never has one that the manifest lacks.
 */
export async function writeExport(
  task: TransferTask,
  plan: ExportPlan,
  source: RestoreSource,
): Promise<void> {
  const { backups, thresholds } = task.context;
  const bucket = task.bucket(plan.bucket);
  const folder = exportFolderOf(plan, task.job.id);
  let state = await task.lastCheckpoint<ExportState>();
  if (state) await bucket.checkMounted();
  const checkMount = await task.watched(markFolder(task, bucket, `${folder}_started`));
  const put = (key: string, bytes: Uint8Array) =>
    task.watched(bucket.put(key, bytes).then(checkMount));
  if (!state || state.next !== undefined) {
    const first = decodeBase64(state?.next ?? '');
    invariant(first.ok, 'the checkpoint of an export has no key');
    const records = recordsFrom(task, source, first.bytes);
    let next = await records.next();
    do {
      let [itemCount, bytes, length] = [0, 0, 0];
      const items = async function* () {
        for (
          ;
          !next.done && length < FILES_IN_ONE * thresholds.backupFileBytes;
          next = await records.next()
        ) {
          const { item, size } = next.value;
          itemCount++;
          bytes += size;
          length += item.length;
          yield decodeStoredItem(item);
        }
      };
      const { bytes: content, ...sums } = await task.formats.dataFile(items(), plan.format);
      const files: ExportState['files'] = state?.files ?? [];
      const name = `${String(files.length).padStart(8, '0')}.${plan.format === 'ion' ? 'ion' : 'json'}.gz`;
      const file = {
        itemCount,
        ...sums,
        dataFileS3Key: `${folder}data/${name}`,
        bytes: content.length,
      };
      await put(file.dataFileS3Key, content);
      state = {
        files: [...files, file],
        next: next.done ? undefined : encodeBase64(next.value.key),
        time: backups.now(),
      };
      const { counts } = task.job;
      await task.checkpoint(state, {
        counts: { items: counts.items + itemCount, bytes: counts.bytes + bytes, errors: 0 },
        done: shareOf([{ ...ALL_HASHES, hashEnd: next.done ? '' : hashOf(next.value) }]),
      });
    } while (!next.done);
  }

  const listed = await bucket.objects(`${folder}data/`, 2 * state.files.length);
  await checkMount();
  const sizes = new Map(listed.map(({ key, bytes }) => [key, bytes]));
  const lost = state.files.find(({ dataFileS3Key, bytes }) => sizes.get(dataFileS3Key) !== bytes);
  if (lost)
    throw new TransferError(
      'S3NoSuchKey',
      `${JSON.stringify(lost.dataFileS3Key)} is missing or truncated: do all nodes have the same bucket?`,
    );
  const { id, uuid, beganAt, counts } = task.job;
  const { time } = state;
  const manifests = await task.formats.manifests(
    state.files.map(({ bytes: _, ...file }) => file),
    {
      exportArn: `${plan.summary.tableArn}/export/${id}`,
      tableId: uuid,
      ...plan.summary,
      manifestFilesS3Key: `${folder}manifest-files.json`,
      billedSizeBytes: counts.bytes,
    },
    { startTime: beganAt, endTime: time, exportTime: toMs(plan.stamp) },
  );
  for (const [name, text] of manifests) await put(folder + name, utf8(text));
  await task.advance({ end: { time, status: 'COMPLETED' } });
}

/**
 * Writes the object that marks the beginning of an export, and makes sure that the other nodes see it. Resolves with a check that rejects
 * when the bucket is no longer mounted (P21).
 */
async function markFolder(
  task: TransferTask,
  bucket: NamedBucket,
  key: string,
): Promise<() => Promise<void>> {
  const find = async () => (await bucket.objects(key, 1))[0];
  const isNew = bucket.isMount ? !(await find()) : !task.job.checkpoint;
  if (isNew) await bucket.put(key, new Uint8Array(0));
  if (!bucket.isMount) return async () => {};
  const unmounted = () =>
    new StoreError(
      `the bucket ${bucket.name} has lost the folder of the export, or is not mounted`,
    );
  const mark = await find();
  if (!mark) throw unmounted();
  await task.agreement.checkShared(bucket, mark);
  return async () => {
    if ((await find())?.version !== mark.version) throw unmounted();
  };
}

async function* recordsFrom(
  task: TransferTask,
  source: RestoreSource,
  first: Uint8Array,
): AsyncGenerator<KeyVersion, void> {
  const range = first.length > 0 ? { hashStart: hashOf({ key: first }), hashEnd: '' } : ALL_HASHES;
  for await (const records of itemsFrom(task.context.backups.catalogue.access, source, range)) {
    await task.pause();
    for (const record of records) {
      if (task.isDue(ITEM_COST_BYTES + record.item.length)) await task.pause();
      if (compareBytes(record.key, first) >= 0) yield record;
    }
  }
}

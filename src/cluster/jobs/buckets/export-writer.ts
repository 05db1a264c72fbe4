import { utf8 } from '../../../base/bytes/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import {
  type BucketObject,
  CLOCK_ERROR_MS,
  fromMs,
  StoreError,
  toMs,
} from '../../../base/ports/index.ts';
import { Pipeline } from '../../../base/workers/index.ts';
import type {
  ClusterMap,
  RestoreSource,
  TransferCounts,
  TransferJob,
} from '../../../state/controller/index.ts';
import {
  ALL_HASHES,
  decodeBase64,
  encodeBase64,
  type HashRange,
  hashFraction,
} from '../../../state/item/index.ts';
import type { BucketPlace, ExportedFile, ExportPlan, NamedBucket } from '../../backups/index.ts';
import {
  type ArchiveIndex,
  archiveFolder,
  bytesOfSource,
  callsOf,
  dataPrefixOf,
  exportFolderOf,
  Folder,
  filesOfChanges,
  filesOfSource,
  hasChanges,
  hashOf,
  isRestorableTo,
  listIn,
  stampBefore,
  TransferError,
} from '../../backups/index.ts';
import { type DataFile, exportRoutine } from './export-routine.ts';
import type { TransferTask } from './transfer-task.ts';

export interface ExportState {
  readonly files: readonly (ExportedFile & { readonly bytes: number })[];
  /** The key of the first item that no file has, in Base64. Undefined: the files have all items. */
  readonly next: string | undefined;
  /** When the last file was written. It is the end of the export, so that all leaders write the same manifests. */
  readonly time: number;
}

/** The uncompressed size of a data file, as a multiple of the file size of the backup store. It is in memory until it is complete. */
export const FILES_IN_ONE = 8;
const MARK = '_started';
/** A root in the job's folder with the version of the mark that most hosts have seen. From then on, one node with the bucket can finish the export. */
const AGREED = 'agreed';
const NAME_DIGITS = 8;
const DATA_FILE = /^\d{8}\.(json|ion)\.gz$/;

/** The items of an export in the archive. Undefined: the archive has not reached its time yet. */
export async function sourceOfExport(
  { context: { backups } }: TransferTask,
  { archive, stamp: asked, changes }: ExportPlan,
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
    if (table.sealed < (changes ? asked : asked - 1)) return undefined;
  }
  const stamp = Math.min(asked, table.sealed);
  const { access } = backups.catalogue;
  if (
    !isRestorableTo(table, stamp) ||
    (changes && !(await hasChanges(access, head.archive, table, changes.from, stamp)))
  )
    throw new TransferError(
      'InvalidExportTime',
      'The archive of the table lacks the time of the export',
    );
  const source = { folder: archiveFolder(head.archive), index: table.index, stamp };
  if (changes) return source;
  const index = await new Folder(access, source.folder).getDocument<ArchiveIndex>(table.index);
  return { ...source, stamp: Math.min(stamp, stampBefore(index, asked)) };
}

/** The folder of a job in the bucket to which it writes. */
export interface Output<Plan extends BucketPlace = BucketPlace> {
  readonly plan: Plan;
  readonly bucket: NamedBucket;
  readonly folder: string;
  /** Rejects when the bucket is no longer mounted (P21). */
  readonly checkMount: () => Promise<void>;
}

export type ExportTarget = Output<ExportPlan>;

/** The files of a range of hashes, which one node writes at a time. */
interface Writing {
  readonly range: HashRange;
  /** The first digits of their names. The other digits count the files. */
  readonly namePrefix: string;
  /** The last checkpoint, and the counts that belong to it. */
  readonly state: ExportState | undefined;
  readonly counts: TransferCounts;
  /** Resolves when every later writer will continue from this state. */
  readonly save: (
    state: ExportState,
    progress: Pick<TransferJob, 'counts' | 'done'>,
  ) => Promise<void>;
}

/** Writes an export that has no shares: the files that are missing, and then its manifests. */
export async function writeExport(
  task: TransferTask,
  plan: ExportPlan,
  source: RestoreSource,
): Promise<void> {
  const state = await task.lastCheckpoint<ExportState>();
  if (state) await task.bucket(plan).checkMounted();
  const target = await openOutput(task, plan, 'mark');
  const written = await writeFiles(task, target, source, {
    range: ALL_HASHES,
    namePrefix: '',
    state,
    counts: task.job.counts,
    save: (next, progress) => task.checkpoint(next, progress),
  });
  await finishExport(task, target, written);
}

/**
 * Writes the files of a range that are missing (P11). The name and the content of a file follow from the source and the range alone, so that
 * a node that is late writes the same files, and `data/` never has one that the manifest lacks.
 */
export async function writeFiles(
  task: TransferTask,
  target: ExportTarget,
  source: RestoreSource,
  { range, namePrefix, save, ...last }: Writing,
): Promise<ExportState> {
  const { plan } = target;
  let { state, counts } = last;
  if (state && state.next === undefined) return state;
  const first = decodeBase64(state?.next ?? '');
  invariant(first.ok, 'the checkpoint of an export has no key');
  const writer = await openWriter(task, plan, source, range, first.bytes);
  try {
    // The next file is made while the last one is stored.
    const made = new Pipeline<DataFile>(2);
    do {
      const { content, size, next, ...about } = await made.pull(() => writer.call('nextFile'));
      const files: ExportState['files'] = state?.files ?? [];
      const number = String(files.length).padStart(NAME_DIGITS - namePrefix.length, '0');
      const name = `${namePrefix}${number}.${plan.format === 'ion' ? 'ion' : 'json'}.gz`;
      const dataFileS3Key = dataPrefixOf(plan, task.job.id) + name;
      await putOutput(task, target, dataFileS3Key, content);
      state = {
        files: [...files, { ...about, dataFileS3Key, bytes: content.length }],
        next: next && encodeBase64(next),
        time: task.context.backups.now(),
      };
      counts = { items: counts.items + about.itemCount, bytes: counts.bytes + size, errors: 0 };
      const done = hashFraction([next ? { ...range, hashEnd: hashOf({ key: next }) } : range]);
      await save(state, { counts, done });
    } while (state.next !== undefined);
    return state;
  } finally {
    await writer.close();
  }
}

async function openWriter(
  task: TransferTask,
  { changes, filter, format }: ExportPlan,
  source: RestoreSource,
  range: HashRange,
  first: Uint8Array,
) {
  const { backups, thresholds, runner } = task.context;
  const { access } = backups.catalogue;
  invariant(!changes || 'index' in source, 'the source of an incremental export is no archive');
  const files =
    changes && 'index' in source
      ? { ...(await filesOfChanges(access, source, changes.from)), view: changes.view }
      : await filesOfSource(access, source);
  const fileBytes = FILES_IN_ONE * thresholds.backupFileBytes;
  const pace = (bytes: number): Promise<void> => {
    writer.progressed(bytes);
    return task.pace(bytes);
  };
  const writer = runner.open(
    exportRoutine,
    { source: listIn(files, range), range, first, filter, format, fileBytes },
    { ...callsOf(files.folder), pace },
    bytesOfSource(files),
  );
  return writer;
}

/** Makes sure that the bucket has exactly these data files, writes the manifests, and ends the export. */
export async function finishExport(
  task: TransferTask,
  target: ExportTarget,
  { files, time }: Pick<ExportState, 'files' | 'time'>,
): Promise<void> {
  const { plan, bucket, folder } = target;
  const data = dataPrefixOf(plan, task.job.id);
  const listed = await bucket.objects(data, 2 * files.length + 1);
  await target.checkMount();
  const sizes = new Map(listed.map(({ key, bytes }) => [key, bytes]));
  const lost = files.find(({ dataFileS3Key, bytes }) => sizes.get(dataFileS3Key) !== bytes);
  if (lost)
    throw new TransferError(
      'S3NoSuchKey',
      `${JSON.stringify(lost.dataFileS3Key)} is missing or truncated: do all nodes have the same bucket?`,
    );
  // A cluster that was set back to an older map may have cut the export in another way. An import of the folder would read both.
  const own = new Set(files.map(({ dataFileS3Key }) => dataFileS3Key));
  const other = listed.find(({ key }) => DATA_FILE.test(key.slice(data.length)) && !own.has(key));
  if (other)
    throw new TransferError(
      'S3ObjectChanged',
      `${JSON.stringify(other.key)} does not belong to the export: begin another one`,
    );
  const { id, uuid, beganAt, counts } = task.job;
  const manifests = await task.context.backups.formats.manifests(
    files.map(({ bytes: _, ...file }) => file),
    {
      exportArn: `${plan.summary.tableArn}/export/${id}`,
      tableId: uuid,
      ...plan.summary,
      manifestFilesS3Key: `${folder}manifest-files.json`,
      billedSizeBytes: counts.bytes,
    },
    {
      startTime: beganAt,
      endTime: time,
      ...(plan.changes
        ? { exportFromTime: toMs(plan.changes.from), exportToTime: toMs(plan.stamp + 1) }
        : { exportTime: toMs(plan.stamp) }),
    },
  );
  for (const [name, text] of manifests) await putOutput(task, target, folder + name, utf8(text));
  await task.advance({ end: { time, status: 'COMPLETED' } });
}

export function putOutput(task: TransferTask, target: Output, key: string, bytes: Uint8Array) {
  return task.watched(target.bucket.put(key, bytes).then(target.checkMount));
}

/**
 * Makes sure that this node sees the object that marks the beginning of a job's output, and that the other nodes have seen the same. Only the controller's
 * leader may `mark` the folder, so that no other node writes to a mount point.
 */
export async function openOutput<Plan extends BucketPlace>(
  task: TransferTask,
  plan: Plan,
  step: 'mark' | 'find',
): Promise<Output<Plan>> {
  const bucket = task.bucket(plan);
  const folder = exportFolderOf(plan, task.job.id);
  const key = folder + MARK;
  const open = async () => {
    const isNew = async () =>
      bucket.isMount ? (await bucket.objects(key, 1)).length === 0 : !task.job.checkpoint;
    if (step === 'mark' && (await isNew())) await bucket.put(key, new Uint8Array(0));
    if (!bucket.isMount) return undefined;
    const found = await findMark(task, plan);
    const agreed = await task.folder.findRoot<Pick<BucketObject, 'version'>>(AGREED);
    if (agreed && agreed.version === found.version) return found;
    await task.agreement.checkShared(bucket, found);
    if (step === 'mark') await task.folder.putRoot(AGREED, { version: found.version });
    return found;
  };
  const mark = await task.watched(open());
  const checkMount = async () => {
    if (mark && (await findMark(task, plan)).version !== mark.version) throw unmountedError(bucket);
  };
  return { plan, bucket, folder, checkMount };
}

/** Rejects with `StoreError` if this node's bucket lacks the beginning of the output. */
export async function findMark(task: TransferTask, plan: BucketPlace): Promise<BucketObject> {
  const bucket = task.bucket(plan);
  const [mark] = await bucket.objects(exportFolderOf(plan, task.job.id) + MARK, 1);
  if (!mark) throw unmountedError(bucket);
  return mark;
}

function unmountedError({ name }: NamedBucket): StoreError {
  return new StoreError(`the bucket ${name} has lost the folder of the job, or is not mounted`);
}

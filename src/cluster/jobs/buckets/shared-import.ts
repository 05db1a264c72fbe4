import type { BucketObject } from '../../../base/ports/index.ts';
import type { FileRef, Thresholds, TransferSharing } from '../../../state/controller/index.ts';
import type { ImportPlan } from '../../backups/index.ts';
import { WHOLE_FILES_MAX } from '../../backups/index.ts';
import {
  decodeBadRows,
  encodeBadRows,
  LISTED_MAX,
  publishBadRows,
  withProblems,
} from './bad-rows.ts';
import { type Reader, readObjects } from './import-reader.ts';
import { NOTHING_READ, objectCostOf, type ReaderState, sizeOfObjects } from './import-routine.ts';
import { deleteRuns } from './import-runs.ts';
import { SHARES_PER_NODE } from './share-leases.ts';
import type { ShareTask } from './share-task.ts';
import type { TransferTask } from './transfer-task.ts';

// An import that all nodes read (P11). Its objects are cut into shares, each of which has checkpoints and runs of its own.

/** The objects of each share, in their order. */
type Listing = readonly (readonly BucketObject[])[];

interface ShareState extends ReaderState {
  /** The files with the share's bad rows. Their places in the list that users read depend on the earlier shares. */
  readonly badRows: readonly FileRef[];
}

/** The files of the runs are this many times smaller than those of backups, so that the loader can merge as many times more runs. */
const FILE_DIVISOR = 4;
/** The number of runs that all shares together leave to the loader, and so also the maximum number of shares. */
const RUNS_MAX = FILE_DIVISOR * WHOLE_FILES_MAX;
/** The distance between the timestamps of two shares, which no number of rows reaches. */
const STAMPS_PER_SHARE = Math.floor(Number.MAX_SAFE_INTEGER / RUNS_MAX);

/** Cuts the objects into shares of about equal size. There is at least one, and a small import has no more. */
export function divideIntoShares(
  objects: readonly BucketObject[],
  nodes: number,
  thresholds: Thresholds,
): Listing {
  const cost = objectCostOf(thresholds);
  const total = sizeOfObjects(objects) + cost * objects.length;
  const count = Math.min(
    RUNS_MAX,
    SHARES_PER_NODE * nodes,
    Math.ceil(total / thresholds.backupFileBytes),
  );
  const shares = Array.from({ length: count }, (): BucketObject[] => []);
  let before = 0;
  for (const object of objects) {
    const size = object.bytes + cost;
    shares[Math.floor((count * (before + size / 2)) / total)]?.push(object);
    before += size;
  }
  return objects.length > 0 ? shares.filter((share) => share.length > 0) : [[]];
}

export function workOnShare(task: ShareTask, plan: ImportPlan): Promise<void> {
  const { sharing } = task.job;
  return task.index === sharing?.listing?.shares ? collect(task, sharing) : read(task, plan);
}

/** Reads a share from its last checkpoint to its end. */
async function read(task: ShareTask, plan: ImportPlan): Promise<void> {
  const { folder, context, index } = task;
  const file = task.job.sharing?.listing?.file;
  const listing = file ? await folder.getDocument<Listing>(file) : await list(task, plan);
  const total = sizeOfObjects(listing.flat());
  const { checkpoint, counts: countsBefore } = task.share;
  let last: ShareState = checkpoint
    ? await folder.getDocument<ShareState>(checkpoint)
    : { ...NOTHING_READ, badRows: [] };
  const inherited = new Set(last.runs.map(({ files }) => JSON.stringify(files)));
  const reader: Reader = {
    objects: listing[index] ?? [],
    stampBase: index * STAMPS_PER_SHARE,
    isCompact: true,
    // Compact values hardly shrink, and runs are soon deleted.
    files: { bytes: context.thresholds.backupFileBytes / FILE_DIVISOR, form: 'plain' },
    runsMax: Math.floor(RUNS_MAX / listing.length),
    async save({ state, counts, bytesRead, badRows, replaced }) {
      const added = badRows.length > 0 ? [await folder.put('errors', encodeBadRows(badRows))] : [];
      last = { ...state, badRows: [...last.badRows, ...added] };
      await task.saveShare(last, { counts, done: Math.max(task.share.done, bytesRead / total) });
      // This node may belong to a copy of the cluster, whose original still needs the runs of earlier readers (P19).
      await deleteRuns(
        folder,
        replaced.filter(({ files }) => !inherited.has(JSON.stringify(files))),
      );
    },
  };
  await readObjects(task, plan, reader, last, countsBefore);
  await task.finishShare();
}

async function list(task: ShareTask, plan: ImportPlan): Promise<Listing> {
  const listing = divideIntoShares(
    await task.listObjects(plan),
    task.nodes,
    task.context.thresholds,
  );
  const file = await task.folder.putDocument('objects', listing);
  const state: ShareState = { ...NOTHING_READ, badRows: [] };
  await task.saveShare(state, {}, { file, shares: listing.length });
  return listing;
}

/** When all shares are read: lists their bad rows, and gives their runs to the table. */
async function collect(task: TransferTask, sharing: TransferSharing): Promise<void> {
  const states = await task.checkpointsOf<ShareState>(sharing);
  const problems = await publish(task, states);
  await task.loadFrom(
    states.flatMap(({ runs }) => runs),
    problems,
  );
}

/** Lists the bad rows that an import has found before it has ended early. */
export async function listBadRows(task: TransferTask, sharing: TransferSharing): Promise<void> {
  await publish(task, await task.checkpointsOf<ShareState>(sharing));
}

/** Only rows of committed checkpoints get here, so that none is listed twice. Resolves with the text that names the first ones. */
async function publish(
  task: TransferTask,
  states: readonly ShareState[],
): Promise<string | undefined> {
  let listed = 0;
  let problems: string | undefined;
  for (const file of states.flatMap(({ badRows }) => badRows)) {
    if (listed === LISTED_MAX) break;
    const rows = decodeBadRows(await task.folder.get(file)).slice(0, LISTED_MAX - listed);
    await publishBadRows(task, listed, rows);
    listed += rows.length;
    problems = withProblems(problems, rows);
  }
  return problems;
}

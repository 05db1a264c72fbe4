import type { TransferCounts } from '../../../state/controller/index.ts';
import { callsOf, type ImportPlan } from '../../backups/index.ts';
import { EXPANSION } from '../routine-kit.ts';
import type { ImportCalls, ReaderPlan, ReaderState } from './import-routine.ts';
import { importRoutine, objectCostOf, sizeOfObjects } from './import-routine.ts';
import type { ImportRun } from './import-runs.ts';
import type { TransferTask } from './transfer-task.ts';

export type Reader = ReaderPlan & Pick<ImportCalls, 'save'>;

/** The bytes of an object are copied to the worker in pieces of this size, each in a turn of its own. */
const PIECE_BYTES = 512 * 1024;

/** Has a worker read the objects from a checkpoint on, which has these counts. Resolves with their runs, once these are in a checkpoint. */
export function readObjects(
  task: TransferTask,
  plan: ImportPlan,
  { save, ...reading }: Reader,
  from: ReaderState,
  counts: TransferCounts,
): Promise<readonly ImportRun[]> {
  const { folder, context } = task;
  const bucket = task.bucket(plan);
  async function* piecesOf(number: number): AsyncGenerator<Uint8Array, undefined> {
    const object = reading.objects[number];
    for await (const bytes of object ? bucket.bytesOf(object) : [])
      for (let at = 0; at < bytes.length; at += PIECE_BYTES)
        yield bytes.subarray(at, at + PIECE_BYTES);
  }
  let present = { number: from.object, pieces: piecesOf(from.object) };
  const read = async (number: number): Promise<Uint8Array | undefined> => {
    // An object is work however small it is, and compressed bytes may cause work without any output.
    session.progressed(objectCostOf(context.thresholds));
    await task.pace(0);
    if (number !== present.number) present = { number, pieces: piecesOf(number) };
    return (await present.pieces.next()).value;
  };
  const pace = (bytes: number): Promise<void> => {
    session.progressed(bytes);
    return task.pace(bytes);
  };
  const { backupFileBytes } = context.thresholds;
  const session = context.runner.open(
    importRoutine,
    { ...reading, path: folder.path, format: plan, backupFileBytes, counts },
    { ...callsOf(folder), pace, read, save },
    sizeOfObjects(reading.objects) * (plan.compression === 'none' ? 1 : EXPANSION),
  );
  return session.call('run', from).finally(session.close);
}

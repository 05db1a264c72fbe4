import { rm } from 'node:fs/promises';
import { type AttributeValue, equalValues } from '../../state/item/index.ts';
import { type ApiRefusal, forEach, isRefusal } from '../client/index.ts';
import type { Members } from '../formats/index.ts';
import { type ChangeRecord, changePages, ownCall, type Period } from './changes.ts';
import { readSaved, replaceFile } from './files.ts';
import { itemOf, type Table } from './table.ts';

const FORMAT = 'flotilla-undo-1';
const IN_FLIGHT_MAX = 32;

/**
 * - `revert`, `recreate`, `delete`: the item is as the period has left it, and is put back.
 * - `unchanged`: it already has its state from before the period.
 * - `conflict`: it has changed since the period. `invalid`: the table no longer takes its old image, as after a new index. Both stay.
 */
export type UndoAction = 'revert' | 'recreate' | 'delete' | 'unchanged' | 'conflict' | 'invalid';
export type UndoCounts = Record<UndoAction, number>;

export interface UndoStep {
  readonly action: UndoAction;
  readonly key: Members;
  /** The attributes that are reverted, or that have changed since the period. */
  readonly attributes?: readonly string[];
  readonly reason?: string;
}

export interface UndoOptions {
  readonly period: Period;
  /** The times as the user wrote them. A duration keeps its first meaning when the command is repeated. */
  readonly asked: string;
  /** The end is `now` or a duration, so that the same words take in later writes each time. */
  readonly hasMovingEnd: boolean;
  /** A preview writes nothing, and only reads the file. */
  readonly isPreview: boolean;
  readonly progressFile: string;
  /** Called once with the exact times, before the first step. `isResumed` says that they are those of an earlier run. */
  readonly onBegin: (from: number, to: number, isResumed: boolean) => void;
  readonly onStep: (step: UndoStep) => void;
  readonly notice: (message: string) => void;
}

/** A run that has begun to write. After a success, it is kept only if its end moves. */
interface Run extends Period {
  readonly table: string;
  readonly asked: string;
  readonly next: string | undefined;
  readonly counts: UndoCounts;
  /** It has been through all its items. A repetition must not take later writes for changes of its period, and undo them. */
  readonly hasEnded?: boolean;
  readonly hasMovingEnd?: boolean;
  readonly hasSucceeded?: boolean;
}

/** The last run, and those that have ended before it. */
interface SavedRuns extends Run {
  readonly format: typeof FORMAT;
  readonly others?: readonly Run[];
}

const NONE: UndoCounts = {
  revert: 0,
  recreate: 0,
  delete: 0,
  unchanged: 0,
  conflict: 0,
  invalid: 0,
};

/**
 * Puts back the items that changed in a period, each by one write whose condition is the whole item as the period has left it (P24). The
 * progress is saved before each page, whose items are found `unchanged` if it is repeated. The times of a run stay in the file until it
 * succeeds, and count for its preview too. After that, words with a moving end are refused: nothing tells a script that runs twice from a
 * person who means the later writes.
 */
export async function undo(table: Table, options: UndoOptions): Promise<UndoCounts> {
  const { isPreview, progressFile, onBegin, onStep, notice } = options;
  const { own, others } = await savedRuns(table, options);
  const { from, to, filter } = own ?? options.period;
  const counts = { ...(own && !isPreview ? own.counts : NONE) };
  let run: Run = {
    from,
    to,
    filter,
    table: table.identity,
    asked: own?.asked ?? options.asked,
    hasMovingEnd: own?.hasMovingEnd || options.hasMovingEnd,
    next: own?.next,
    counts,
  };
  let hasBegun = false;
  for await (const page of changePages(table, run, notice, run.next)) {
    if (!hasBegun) onBegin(from, page.to, own !== undefined);
    hasBegun = true;
    run = { ...run, to: page.to };
    if (!isPreview) await saveRuns(progressFile, [run, ...others]);
    await forEach(page.records, IN_FLIGHT_MAX, async (record) => {
      table.client.retries.stopping?.throwIfAborted();
      await table.checkSameIfDue();
      const step = await (isPreview ? preview : putBack)(table, record);
      counts[step.action]++;
      onStep(step);
    });
    run = { ...run, next: page.next };
  }
  await table.checkSame();
  const hasSucceeded = counts.conflict + counts.invalid === 0;
  const ended = { ...run, counts: NONE, hasEnded: true, hasSucceeded };
  const kept = hasSucceeded && !run.hasMovingEnd ? [] : [ended];
  if (!isPreview) await saveRuns(progressFile, [...kept, ...others]);
  return counts;
}

async function savedRuns(
  table: Table,
  { progressFile, asked, period, isPreview, notice }: UndoOptions,
): Promise<{ readonly own: Run | undefined; readonly others: readonly Run[] }> {
  const saved = await readSaved<SavedRuns>(progressFile, FORMAT);
  if (!saved) return { own: undefined, others: [] };
  const { format: _, others = [], ...last } = saved;
  const runs = [last, ...others];
  const micros = ({ from, to = 0 }: Period) =>
    `${Math.round(from * 1000)} ${Math.round(to * 1000)}`;
  const alike = runs.filter(
    (run) => table.is(run.table) && JSON.stringify(run.filter) === JSON.stringify(period.filter),
  );
  if (!isPreview && alike.some((run) => run.hasSucceeded && run.asked === asked))
    throw new Error(
      `an undo with ${asked} has succeeded before, and these words would now undo later writes too, so nothing was written. If you mean that, leave out --yes for a preview with exact times, or delete ${progressFile}`,
    );
  const own = alike.find(
    (run) => !run.hasSucceeded && (run.asked === asked || micros(run) === micros(period)),
  );
  if (own !== last && !last.hasEnded) {
    const obstacle = `${progressFile} belongs to another undo, with ${last.asked}, which has not ended: repeat that command, or delete the file`;
    if (!isPreview) throw new Error(obstacle);
    notice(obstacle);
  }
  return { own, others: runs.filter((run) => run !== own) };
}

function saveRuns(file: string, [last, ...others]: readonly Run[]): Promise<void> {
  if (!last) return rm(file, { force: true });
  return replaceFile(file, JSON.stringify({ format: FORMAT, ...last, others } satisfies SavedRuns));
}

async function preview(table: Table, record: ChangeRecord): Promise<UndoStep> {
  const read = { Key: record.Keys, ConsistentRead: true };
  return stepFor(record, (await table.call<{ Item?: Members }>('GetItem', read)).Item);
}

async function putBack(table: Table, record: ChangeRecord): Promise<UndoStep> {
  const { Keys: Key, OldImage: Item, NewImage: ExpectedItem } = record;
  try {
    await ownCall(table, 'ReplaceItem', { Key, Item, ExpectedItem });
    return stepFor(record, ExpectedItem);
  } catch (error) {
    if (!isRefusal(error, 'ConditionalCheckFailed', 'Validation')) throw error;
    const { body, reason } = error as ApiRefusal;
    if (isRefusal(error, 'Validation')) return { action: 'invalid', key: Key, reason };
    return stepFor(record, body['Item'] as Members | undefined);
  }
}

/** What becomes of an item that is now `present`. */
function stepFor(record: ChangeRecord, present: Members | undefined): UndoStep {
  const { Keys: key, OldImage, NewImage } = record;
  const [since, reverted] = [
    differingAttributes(NewImage, present),
    differingAttributes(OldImage, present),
  ];
  if (reverted.length === 0) return { action: 'unchanged', key };
  if (since.length > 0 && present && NewImage)
    return { action: 'conflict', key, attributes: since };
  if (since.length > 0)
    return { action: 'conflict', key, reason: present ? 'created since' : 'deleted since' };
  if (OldImage && NewImage) return { action: 'revert', key, attributes: reverted };
  return { action: OldImage ? 'recreate' : 'delete', key };
}

/** The names of the attributes in which two items differ. */
function differingAttributes(a: Members = {}, b: Members = {}): string[] {
  const [one, other] = [itemOf(a), itemOf(b)];
  const isSame = (x: AttributeValue | undefined, y: AttributeValue | undefined) =>
    x && y && equalValues(x, y);
  const names = new Set([...one.keys(), ...other.keys()]);
  return [...names].filter((name) => !isSame(one.get(name), other.get(name)));
}

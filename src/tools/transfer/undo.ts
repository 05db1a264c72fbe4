import { rm } from 'node:fs/promises';
import { invariant } from '../../base/invariant/index.ts';
import { type AttributeValue, equalValues, type Item } from '../../state/item/index.ts';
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

interface UndoneStatement {
  /** The statement with its values. */
  readonly text: string;
  authorOf(before: Item | undefined, after: Item | undefined): 'statement' | 'others' | 'both';
}

export interface UndoOptions {
  /** Only a preview may leave its end open. */
  readonly period: Period;
  /** With it, only the changes of this statement are undone. An item that others have also written in the period is a conflict. */
  readonly statement?: UndoneStatement | undefined;
  /** A preview writes nothing, and only reads the file. */
  readonly isPreview: boolean;
  readonly progressFile: string;
  /** Called once with the exact times, before the first step. `isResumed` says that an earlier run is continued. */
  readonly onBegin: (from: number, to: number, isResumed: boolean) => void;
  readonly onStep: (step: UndoStep) => void;
  readonly notice: (message: string) => void;
}

/** A run that has begun to write. */
interface SavedRun extends Period {
  readonly format: typeof FORMAT;
  readonly table: string;
  readonly statement?: string | undefined;
  readonly next: string | undefined;
  readonly counts: UndoCounts;
  /** Only the files of 0.8.0 and 0.9.0 outlast their runs. */
  readonly hasEnded?: boolean;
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
 * progress is saved before each page, whose items are found `unchanged` if it is repeated. The period of a run that writes does not move, so
 * that a repetition undoes no later write, with or without the file.
 */
export async function undo(table: Table, options: UndoOptions): Promise<UndoCounts> {
  const { period, statement, isPreview, progressFile, onBegin, onStep, notice } = options;
  invariant(isPreview || period.to !== undefined, 'an undo writes up to an end that moves');
  const resumed = await interruptedRun(table, options);
  const counts = { ...(resumed?.counts ?? NONE) };
  let [next, hasBegun] = [resumed?.next, false];
  for await (const page of changePages(table, period, notice, next)) {
    if (!hasBegun) onBegin(period.from, page.to, resumed !== undefined);
    hasBegun = true;
    const run: SavedRun = {
      format: FORMAT,
      ...period,
      table: table.identity,
      statement: statement?.text,
      next,
      counts,
    };
    if (!isPreview) await replaceFile(progressFile, JSON.stringify(run));
    await forEach(page.records, IN_FLIGHT_MAX, async (record) => {
      table.client.retries.stopping?.throwIfAborted();
      await table.checkSameIfDue();
      const { OldImage, NewImage, Keys: key } = record;
      const author = statement?.authorOf(
        OldImage && itemOf(OldImage),
        NewImage && itemOf(NewImage),
      );
      if (author === 'others') return;
      const step: UndoStep =
        author === 'both'
          ? { action: 'conflict', key, reason: 'written by others in the period' }
          : await (isPreview ? preview : putBack)(table, record);
      counts[step.action]++;
      onStep(step);
    });
    next = page.next;
  }
  await table.checkSame();
  if (!isPreview) await rm(progressFile, { force: true });
  return counts;
}

/** The run that this one continues. Rejects if the file has another one, which would be forgotten half done. */
async function interruptedRun(
  table: Table,
  { progressFile, period, statement, isPreview, notice }: UndoOptions,
): Promise<SavedRun | undefined> {
  const saved = await readSaved<SavedRun>(progressFile, FORMAT);
  if (!saved || saved.hasEnded) return undefined;
  const timesOf = ({ from, to = 0 }: Period) =>
    `--from ${new Date(from).toISOString()} --to ${new Date(to).toISOString()}`;
  const isSame =
    table.is(saved.table) &&
    saved.statement === statement?.text &&
    timesOf(saved) === timesOf(period) &&
    JSON.stringify(saved.filter) === JSON.stringify(period.filter);
  if (isSame) return isPreview ? undefined : saved;
  const obstacle = `${progressFile} belongs to another undo, with ${timesOf(saved)}, which has not ended: repeat that command, or delete the file`;
  if (!isPreview) throw new Error(obstacle);
  notice(obstacle);
  return undefined;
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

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
  /** Undefined: nothing is written. */
  readonly progressFile: string | undefined;
  /** Called once with the exact times, before the first step. */
  readonly onBegin: (from: number, to: number, isResumed: boolean) => void;
  readonly onStep: (step: UndoStep) => void;
  readonly notice: (message: string) => void;
}

interface Progress extends Period {
  readonly format: typeof FORMAT;
  readonly table: string;
  readonly asked: string;
  readonly next: string | undefined;
  readonly counts: UndoCounts;
}

/**
 * Puts back the items that changed in a period, each by one write whose condition is the whole item as the period has left it (P24). The
 * progress is saved before each page, whose items are found `unchanged` if it is repeated.
 */
export async function undo(table: Table, options: UndoOptions): Promise<UndoCounts> {
  const { asked, progressFile, onBegin, onStep, notice } = options;
  const saved = await savedProgress(table, options);
  const period: Period = saved ?? options.period;
  const none = { revert: 0, recreate: 0, delete: 0, unchanged: 0, conflict: 0, invalid: 0 };
  const counts = saved?.counts ?? none;
  const identity = { format: FORMAT, table: table.identity, asked } as const;
  let [next, hasBegun] = [saved?.next, false];
  for await (const { records, to, ...page } of changePages(table, period, notice, next)) {
    if (!hasBegun) onBegin(period.from, to, saved !== undefined);
    hasBegun = true;
    const progress: Progress = { ...period, ...identity, to, next, counts };
    if (progressFile !== undefined) await replaceFile(progressFile, JSON.stringify(progress));
    await forEach(records, IN_FLIGHT_MAX, async (record) => {
      table.client.retries.stopping?.throwIfAborted();
      const step = await (progressFile === undefined ? preview : putBack)(table, record);
      counts[step.action]++;
      onStep(step);
    });
    ({ next } = page);
  }
  if (progressFile !== undefined) await rm(progressFile, { force: true });
  return counts;
}

async function savedProgress(
  table: Table,
  { progressFile, asked, period }: UndoOptions,
): Promise<Progress | undefined> {
  const saved =
    progressFile === undefined ? undefined : await readSaved<Progress>(progressFile, FORMAT);
  if (!saved) return undefined;
  const isSameFilter = JSON.stringify(saved.filter) === JSON.stringify(period.filter);
  if (table.is(saved.table) && saved.asked === asked && isSameFilter) return saved;
  throw new Error(
    `${progressFile} belongs to another undo, with ${saved.asked}, which has not ended: repeat that command, or delete the file`,
  );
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
  const [since, reverted] = [differing(NewImage, present), differing(OldImage, present)];
  if (reverted.length === 0) return { action: 'unchanged', key };
  if (since.length > 0 && present && NewImage)
    return { action: 'conflict', key, attributes: since };
  if (since.length > 0)
    return { action: 'conflict', key, reason: present ? 'created since' : 'deleted since' };
  if (OldImage && NewImage) return { action: 'revert', key, attributes: reverted };
  return { action: OldImage ? 'recreate' : 'delete', key };
}

/** The names of the attributes in which two items differ. */
function differing(a: Members = {}, b: Members = {}): string[] {
  const [one, other] = [itemOf(a), itemOf(b)];
  const isSame = (x: AttributeValue | undefined, y: AttributeValue | undefined) =>
    x && y && equalValues(x, y);
  const names = new Set([...one.keys(), ...other.keys()]);
  return [...names].filter((name) => !isSame(one.get(name), other.get(name)));
}

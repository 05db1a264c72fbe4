import { equalBytes } from '../../base/bytes/index.ts';
import type { FeatureLevel } from '../../base/levels/index.ts';
import { hasRule } from '../rules/index.ts';
import { CompactItem, jsonLengthOf } from './compact/compact-item.ts';
import { splice } from './compact/splice.ts';
import { ConditionEvaluator } from './evaluate.ts';
import type { Condition, Path } from './expression.ts';
import { namesInUpdate, pathsOf } from './expression-paths.ts';
import type { StoredItem, UpdateOperation, WriteOperation, WriteOutcome } from './operation.ts';
import { PARTIAL_BYTES_MIN, PartialItem } from './partial-item.ts';
import { PathReader } from './path-reader.ts';
import { MAX_ITEM_BYTES } from './size.ts';
import {
  decodeStoredItem,
  encodeAttributeMap,
  encodeStoredItem,
  isTooLarge,
} from './stored-item.ts';
import { applyUpdate, TOO_LARGE, updatedAttributes } from './update.ts';
import type { AttributeValue, Item } from './value.ts';
import { ITEM_STEPS_MAX, type Meter, tooMuchWork } from './work.ts';

/** A number such as 1E125 counts as 2 bytes and is sent with all its digits, so that updates could grow an item to 17 MB of JSON. */
export const JSON_BYTES_MAX = 4 * 1024 * 1024;

/** The effect of a write on the stored item. */
export type WriteEffect =
  { readonly kind: 'put'; readonly item: StoredItem } | { readonly kind: 'delete' };

export interface WriteResult {
  readonly outcome: WriteOutcome;
  /** Undefined if the stored item does not change, because there was nothing to do or the write was refused. */
  readonly effect: WriteEffect | undefined;
}

/**
 * Executes one write on the item as it is stored now. The function is pure, and its outcome depends only on its arguments and the
 * level of the group. Therefore, every replica has the same result, whatever its build is (V3). The current item is parsed only if
 * a condition or an update reads it. The work of the condition is added to `meter`.
 */
export function runWrite(
  operation: WriteOperation,
  current: StoredItem | undefined,
  level: FeatureLevel,
  meter?: Meter,
): WriteResult {
  const { condition } = operation;
  const needsItem = condition !== undefined || operation.kind === 'update';
  const part = needsItem && current ? partOf(current, operation, level) : undefined;
  const before =
    needsItem && current ? (part?.attributes ?? decodeStoredItem(current.json)) : undefined;
  const isMet = condition ? meets(condition, before, level, meter) : true;
  if (isMet === undefined) {
    return { outcome: { kind: 'invalid', message: tooMuchWork('condition') }, effect: undefined };
  }
  if (!isMet) {
    return {
      outcome: {
        kind: 'condition-failed',
        item: operation.returnItemOnConditionFailure ? current?.json : undefined,
        sizeBefore: current?.size ?? 0,
      },
      effect: undefined,
    };
  }
  switch (operation.kind) {
    case 'put':
      return written(oldItem(operation.returnValues, current), current, operation.item);
    case 'delete':
      return written(oldItem(operation.returnValues, current), current, undefined);
    case 'update':
      return runUpdate(operation, current, before, part, level);
  }
}

/** The attributes that an operation reads, and a function that writes changed attributes back into the item. */
type Part = Pick<PartialItem, 'attributes' | 'with'>;

/** Undefined if the item is to be parsed as a whole. */
function partOf(
  current: StoredItem,
  operation: WriteOperation,
  level: FeatureLevel,
): Part | undefined {
  if (operation.condition?.kind === 'item_equals') return undefined;
  const isCompact = current instanceof CompactItem;
  if (!isCompact && (current.json.length < PARTIAL_BYTES_MIN || !hasRule(level, 'partial-updates')))
    return undefined;
  const updated = operation.kind === 'update' ? namesInUpdate(operation.update) : [];
  // A legacy condition may have more paths than `push` takes arguments.
  const read = operation.condition ? pathsOf(operation.condition) : [];
  const paths = [...updated.map((name): Path => [name]), ...read];
  if (!isCompact) return new PartialItem(current, new Set(paths.map(([name]) => name)));
  return {
    attributes: new PathReader(paths).read(current),
    with: (replaced, changed) =>
      splice(current, replaced, changed) ??
      new PartialItem(current, new Set(replaced.keys())).with(replaced, changed),
  };
}

/** Undefined: the condition exceeds the budget (S7). */
function meets(
  condition: Condition,
  item: Item | undefined,
  level: FeatureLevel,
  meter: Meter | undefined,
): boolean | undefined {
  const stepsMax = hasRule(level, 'work-budget') ? ITEM_STEPS_MAX : Number.POSITIVE_INFINITY;
  const evaluator = new ConditionEvaluator(condition, stepsMax);
  const isMet = evaluator.evaluate(item);
  if (meter) meter.steps += evaluator.steps;
  return isMet;
}

function runUpdate(
  operation: UpdateOperation,
  current: StoredItem | undefined,
  before: Item | undefined,
  part: Part | undefined,
  level: FeatureLevel,
): WriteResult {
  // Attributes that only the condition reads are neither measured nor re-encoded.
  const updated = part && pickAttributes(part.attributes, new Set(namesInUpdate(operation.update)));
  const result = applyUpdate(operation.update, updated ?? before, operation.key, level);
  if (!result.ok) {
    return { outcome: { kind: 'invalid', message: result.message }, effect: undefined };
  }
  const next =
    result.item &&
    (part && updated ? part.with(updated, result.item) : encodeStoredItem(result.item));
  if (next && (exceedsItemLimit(next, level) || outgrowsJsonLimit(current, next, level))) {
    return { outcome: { kind: 'invalid', message: TOO_LARGE }, effect: undefined };
  }
  return written(updateAttributes(operation, current, before, result.item, next), current, next);
}

function exceedsItemLimit(item: StoredItem, level: FeatureLevel): boolean {
  return item.size > MAX_ITEM_BYTES && (!hasRule(level, 'small-zeros') || isTooLarge(item));
}

function pickAttributes(item: Item, names: ReadonlySet<string>): Item {
  const picked = new Map<string, AttributeValue>();
  for (const [name, value] of item) if (names.has(name)) picked.set(name, value);
  return picked;
}

/** An item that is beyond the limit already may still be changed, as long as it does not grow. */
function outgrowsJsonLimit(
  current: StoredItem | undefined,
  next: StoredItem,
  level: FeatureLevel,
): boolean {
  const bytes = jsonLengthOf(next);
  const grows = !current || bytes > jsonLengthOf(current);
  return bytes > JSON_BYTES_MAX && grows && hasRule(level, 'work-budget');
}

function updateAttributes(
  { returnValues, update }: UpdateOperation,
  current: StoredItem | undefined,
  before: Item | undefined,
  after: Item | undefined,
  next: StoredItem | undefined,
): Uint8Array | undefined {
  switch (returnValues) {
    case 'NONE':
    case 'ALL_OLD':
      return oldItem(returnValues, current);
    case 'ALL_NEW':
      return next?.json;
    case 'UPDATED_OLD':
    case 'UPDATED_NEW': {
      const attributes = updatedAttributes(update, before, after, returnValues);
      return attributes && encodeAttributeMap(attributes);
    }
  }
}

function oldItem(
  returnValues: 'NONE' | 'ALL_OLD',
  current: StoredItem | undefined,
): Uint8Array | undefined {
  return returnValues === 'ALL_OLD' ? current?.json : undefined;
}

function written(
  attributes: Uint8Array | undefined,
  current: StoredItem | undefined,
  next: StoredItem | undefined,
): WriteResult {
  const sizeBefore = current?.size ?? 0;
  const sizeAfter = next?.size ?? 0;
  const outcome: WriteOutcome = { kind: 'written', attributes, sizeBefore, sizeAfter };
  return { outcome, effect: effectOf(current, next) };
}

function effectOf(
  current: StoredItem | undefined,
  next: StoredItem | undefined,
): WriteEffect | undefined {
  if (!next) return current && { kind: 'delete' };
  return current && isSame(current, next) ? undefined : { kind: 'put', item: next };
}

function isSame(a: StoredItem, b: StoredItem): boolean {
  if (a.size !== b.size || jsonLengthOf(a) !== jsonLengthOf(b)) return false;
  if (!(a instanceof CompactItem && b instanceof CompactItem)) return equalBytes(a.json, b.json);
  // An item has only one compact form.
  return equalBytes(a.values, b.values) && equalBytes(a.layout.bytes, b.layout.bytes);
}

import { type FeatureLevel, NEWEST_LEVEL } from '../../base/levels/index.ts';
import { hasRule } from '../rules/index.ts';
import { MAX_VALUE_LEVELS } from './compare.ts';
import type { Path, SetValue, Update, UpdateAction } from './expression.ts';
import { addNumbers, subtractNumbers } from './number.ts';
import type { KeyAttributes } from './operation.ts';
import { makePathTree, type PathTree, positions, valueAt } from './path.ts';
import { project } from './project.ts';
import { differenceOfSets, isSet, unionOfSets } from './sets.ts';
import {
  fitsItemLimit,
  MAX_ITEM_BYTES,
  MEASURED_BYTES_MAX,
  measuresWithinLimit,
  sizeUpTo,
} from './size.ts';
import type { AttributeMap, AttributeValue, Item } from './value.ts';

export type UpdateResult =
  /** `item` is undefined if there was no item and the update only removes attributes. Then no item is created. */
  | { readonly ok: true; readonly item: Item | undefined }
  | { readonly ok: false; readonly message: string };

/**
 * Returns the item after an update. `item` itself does not change. Every action reads the item as it was before, and so do list
 * positions: elements that REMOVE deletes are removed at the end, and elements that SET puts past the end are appended in the order
 * of their positions.
 */
export function applyUpdate(
  update: Update,
  item: Item | undefined,
  key: KeyAttributes,
  level: FeatureLevel = NEWEST_LEVEL,
): UpdateResult {
  if (!item && update.length > 0 && update.every(onlyTakesAway))
    return { ok: true, item: undefined };
  const changes: [Path, Change][] = [];
  // Each action may copy the largest attribute. Builds without `bounded-updates` make all copies first, and may find another error
  // meanwhile (V3).
  const endsEarly = hasRule(level, 'bounded-updates') && update.length > 2;
  const isExact = hasRule(level, 'small-zeros');
  const bytesMax = isExact ? MEASURED_BYTES_MAX : MAX_ITEM_BYTES;
  let bytes = 0;
  for (const action of update) {
    // If there is no item, DynamoDB ignores all paths to remove, also invalid ones.
    if (!item && action.kind === 'remove') continue;
    const change = changeOf(action, item ?? NOTHING);
    if (typeof change === 'string') return { ok: false, message: change };
    if (endsEarly && change?.kind === 'put') bytes += sizeUpTo(change.value, bytesMax);
    if (bytes > bytesMax) return { ok: false, message: TOO_LARGE };
    if (change) changes.push([action.path, change]);
    // A DELETE that finds no set changes nothing, but its path must be one that REMOVE would accept.
    else if (item && hasRule(level, 'delete-paths')) changes.push([action.path, REMOVE]);
  }
  const attributes = changeMap(makePathTree(changes), item ?? key, 1);
  if (typeof attributes === 'string') return { ok: false, message: attributes };
  if (!(isExact ? fitsItemLimit : measuresWithinLimit)(attributes))
    return { ok: false, message: TOO_LARGE };
  return { ok: true, item: attributes };
}

/**
 * Returns the result of UPDATED_OLD or UPDATED_NEW: the parts of the old or new item at the paths of the update, with the positions
 * that the update names. Returns undefined if there is nothing there.
 */
export function updatedAttributes(
  update: Update,
  before: Item | undefined,
  after: Item | undefined,
  which: 'UPDATED_OLD' | 'UPDATED_NEW',
): Item | undefined {
  const item = which === 'UPDATED_OLD' ? before : after;
  if (!item) return undefined;
  const attributes = project(
    update.map((action) => action.path),
    item,
  );
  return attributes.size > 0 ? attributes : undefined;
}

const NOTHING: Item = new Map();

export const WRONG_TYPE = 'An operand in the update expression has an incorrect data type';
const MISSING_ATTRIBUTE =
  'The provided expression refers to an attribute that does not exist in the item';
const INVALID_PATH = 'The document path provided in the update expression is invalid for update';
export const TOO_LARGE = 'Item size to update has exceeded the maximum allowed size';
export const TOO_DEEP = 'Nesting Levels have exceeded supported limits';

/** In this file, a string as a result is the message of a ValidationException: the update is impossible for this item. */
type Message = string;

/** The change at the end of a path. */
type Change =
  | {
      readonly kind: 'put';
      readonly value: AttributeValue;
      /** The lists of which the value consists, each of them once. */
      readonly parts?: ReadonlySet<AttributeValue>;
    }
  | { readonly kind: 'remove' };

const REMOVE: Change = { kind: 'remove' };

function onlyTakesAway(action: UpdateAction): boolean {
  return action.kind === 'remove' || action.kind === 'delete';
}

function changeOf(action: UpdateAction, before: Item): Change | Message | undefined {
  switch (action.kind) {
    case 'set':
      return put(setValue(action.value, before));
    case 'remove':
      return REMOVE;
    case 'add':
      return put(sumOrUnion(valueAt(before, action.path), action.value));
    case 'delete':
      return deletion(valueAt(before, action.path), action.value);
  }
}

type List = Extract<AttributeValue, { type: 'L' }>;

/** The result of list_append. Its elements are copied once, however deeply the calls are nested. */
interface Appended {
  readonly type: 'appended';
  readonly lists: readonly List[];
  readonly length: number;
}

function put(value: AttributeValue | Appended | Message): Change | Message {
  if (typeof value === 'string') return value;
  if (value.type !== 'appended') return { kind: 'put', value };
  const elements = ([] as AttributeValue[]).concat(...value.lists.map((list) => list.value));
  return { kind: 'put', value: { type: 'L', value: elements }, parts: new Set(value.lists) };
}

function setValue(expression: SetValue, before: Item): AttributeValue | Appended | Message {
  switch (expression.kind) {
    case 'value':
      return expression.value;
    case 'path':
      return valueAt(before, expression.path) ?? MISSING_ATTRIBUTE;
    case 'size':
      return WRONG_TYPE;
    case 'if_not_exists':
      return valueAt(before, expression.path) ?? setValue(expression.otherwise, before);
    case 'list_append': {
      const first = setValue(expression.first, before);
      if (typeof first === 'string') return first;
      const second = setValue(expression.second, before);
      if (typeof second === 'string') return second;
      return append(asAppended(first), asAppended(second));
    }
    case 'plus':
    case 'minus': {
      const left = setValue(expression.left, before);
      if (typeof left === 'string') return left;
      const right = setValue(expression.right, before);
      if (typeof right === 'string') return right;
      return arithmetic(expression.kind, left, right);
    }
  }
}

function asAppended(value: AttributeValue | Appended): Appended | undefined {
  if (value.type === 'L') return { type: 'appended', lists: [value], length: value.value.length };
  return value.type === 'appended' ? value : undefined;
}

function append(first: Appended | undefined, second: Appended | undefined): Appended | Message {
  if (!first || !second) return WRONG_TYPE;
  const length = first.length + second.length;
  // Nested calls of list_append could double a list at every level. No item can hold more than this.
  if (length > MAX_ITEM_BYTES) return TOO_LARGE;
  return { type: 'appended', lists: [...first.lists, ...second.lists], length };
}

function arithmetic(
  kind: 'plus' | 'minus',
  left: AttributeValue | Appended,
  right: AttributeValue | Appended,
): AttributeValue | Message {
  if (left.type !== 'N' || right.type !== 'N') return WRONG_TYPE;
  const combine = kind === 'plus' ? addNumbers : subtractNumbers;
  const result = combine(left.value, right.value);
  return result.ok ? { type: 'N', value: result.canonical } : result.message;
}

function sumOrUnion(
  current: AttributeValue | undefined,
  operand: AttributeValue,
): AttributeValue | Message {
  if (operand.type !== 'N' && !isSet(operand)) return WRONG_TYPE;
  if (!current) return operand;
  if (operand.type === 'N') return arithmetic('plus', current, operand);
  return (isSet(current) && unionOfSets(current, operand)) || WRONG_TYPE;
}

function deletion(
  current: AttributeValue | undefined,
  operand: AttributeValue,
): Change | Message | undefined {
  if (!isSet(operand)) return WRONG_TYPE;
  if (!current) return undefined;
  const left = isSet(current) ? differenceOfSets(current, operand) : undefined;
  if (!left) return WRONG_TYPE;
  return left === 'empty' ? REMOVE : { kind: 'put', value: left };
}

// The following three functions go as deep as the item, which is at most MAX_VALUE_LEVELS. A path ends where the item ends.

type Changes = PathTree<Change>;

function changeValue(
  changes: Changes,
  value: AttributeValue | undefined,
  level: number,
): AttributeValue | Message {
  if (changes.leaf?.kind === 'put') {
    const { value: replacement, parts } = changes.leaf;
    const fits = parts
      ? [...parts].every((part) => levelsFit(part, level))
      : levelsFit(replacement, level);
    return fits ? replacement : TOO_DEEP;
  }
  if (value?.type === 'M') {
    const changed = changeMap(changes, value.value, level + 1);
    return typeof changed === 'string' ? changed : { type: 'M', value: changed };
  }
  if (value?.type === 'L') {
    const changed = changeList(changes, value.value, level + 1);
    return typeof changed === 'string' ? changed : { type: 'L', value: changed };
  }
  return INVALID_PATH;
}

function changeMap(changes: Changes, map: AttributeMap, level: number): AttributeMap | Message {
  const changed = new Map(map);
  for (const [name, branch] of changes.branches) {
    if (typeof name !== 'string') return INVALID_PATH;
    if (branch.leaf?.kind === 'remove') {
      changed.delete(name);
      continue;
    }
    const value = changeValue(branch, map.get(name), level);
    if (typeof value === 'string') return value;
    changed.set(name, value);
  }
  return changed;
}

function changeList(
  changes: Changes,
  list: readonly AttributeValue[],
  level: number,
): readonly AttributeValue[] | Message {
  const ascending = positions(changes);
  if (ascending.length < changes.branches.size) return INVALID_PATH;
  const changed = [...list];
  const removed = new Set<number>();
  for (const [position, branch] of ascending) {
    if (branch.leaf?.kind === 'remove') {
      if (position < list.length) removed.add(position);
      continue;
    }
    const value = changeValue(branch, list[position], level);
    if (typeof value === 'string') return value;
    if (position < list.length) changed[position] = value;
    else changed.push(value);
  }
  return removed.size > 0 ? changed.filter((_, position) => !removed.has(position)) : changed;
}

/** Whether a value may be at this level, counted from 1. */
function levelsFit(value: AttributeValue, level: number): boolean {
  if (level > MAX_VALUE_LEVELS) return false;
  if (value.type === 'L') return value.value.every((element) => levelsFit(element, level + 1));
  if (value.type !== 'M') return true;
  for (const element of value.value.values()) if (!levelsFit(element, level + 1)) return false;
  return true;
}

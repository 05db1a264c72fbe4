import { attributesOf, collide, withoutGaps } from './projection.ts';
import {
  type Attributes,
  contentOf,
  member,
  type Path,
  sameValue,
  stored,
  storedAll,
  sumOf,
  typeOf,
  type Value,
  valueAt,
  withMember,
} from './values.ts';

export type SetOperand =
  | { readonly path: Path }
  | { readonly value: Value }
  | { readonly path: Path; readonly otherwise: SetOperand }
  | { readonly append: readonly [SetOperand, SetOperand] };

/** An action of an UpdateExpression. */
export type Action =
  | {
      readonly section: 'SET';
      readonly path: Path;
      readonly operand: SetOperand;
      /** A second operand to add or to subtract. */
      readonly sign?: '+' | '-';
      readonly second?: SetOperand;
    }
  | { readonly section: 'REMOVE'; readonly path: Path }
  | { readonly section: 'ADD' | 'DELETE'; readonly path: Path; readonly value: Value };

/** The item after an update; `invalid` if the update is impossible for this item. */
export type Updated = { readonly item: Attributes | undefined } | 'invalid';

/** Thrown inside this file only. */
const IMPOSSIBLE = new Error('impossible for this item');

export function update(
  actions: readonly Action[],
  before: Attributes | undefined,
  key: Attributes,
): Updated {
  try {
    return { item: updated(actions, before, key) };
  } catch (error) {
    if (error === IMPOSSIBLE) return 'invalid';
    throw error;
  }
}

function updated(
  actions: readonly Action[],
  before: Attributes | undefined,
  key: Attributes,
): Attributes | undefined {
  const takesAway = ({ section }: Action) => section === 'REMOVE' || section === 'DELETE';
  // What only takes away makes no item; an update without any action does.
  if (!before && actions.length > 0 && actions.every(takesAway)) return undefined;
  // Every action reads the item as it was.
  const changes = actions.flatMap((action) => changeOf(action, before));
  let item: Value = { M: before ?? key };
  for (const [path, value] of changes) item = change(item, path, value);
  return storedAll(attributesOf(withoutGaps(item)));
}

/** The new value of a place, undefined if it goes. An empty list: nothing changes there. */
function changeOf(
  action: Action,
  before: Attributes | undefined,
): readonly (readonly [Path, Value | undefined])[] {
  const { path } = action;
  const there = valueAt(before ?? {}, path);
  switch (action.section) {
    case 'SET':
      return [[path, setValue(action, before ?? {})]];
    case 'REMOVE':
      return before ? [[path, undefined]] : [];
    case 'ADD':
      return [[path, there === undefined ? action.value : sumOrUnion(there, action.value)]];
    case 'DELETE':
      if (there !== undefined) return [[path, difference(there, action.value)]];
      return before ? [[path, undefined]] : [];
  }
}

/** Puts a value in its place, or removes what is there. Lists keep gaps until all changes are made, so that positions stay the same. */
function change(
  value: Value | undefined,
  [step, ...rest]: readonly (string | number)[],
  next: Value | undefined,
): Value {
  if (value === undefined) throw IMPOSSIBLE;
  if (typeof step === 'string') {
    if (!('M' in value)) throw IMPOSSIBLE;
    const inner = rest.length === 0 ? next : change(member(value.M, step), rest, next);
    return { M: withMember(value.M, step, inner) };
  }
  if (step === undefined || !('L' in value)) throw IMPOSSIBLE;
  const list = value.L.slice();
  if (rest.length > 0) list[step] = change(list[step], rest, next);
  else if (next === undefined) delete list[step];
  else list[step] = next;
  return { L: list };
}

function setValue(
  { operand, sign, second }: Extract<Action, { section: 'SET' }>,
  old: Attributes,
): Value {
  const first = resolve(operand, old);
  if (second === undefined) return first;
  return total(first, resolve(second, old), sign === '-' ? -1 : 1);
}

function resolve(operand: SetOperand, old: Attributes): Value {
  if ('value' in operand) return operand.value;
  if ('append' in operand) {
    const [first, second] = operand.append.map((one) => resolve(one, old)) as [Value, Value];
    if (!('L' in first && 'L' in second)) throw IMPOSSIBLE;
    return { L: [...first.L, ...second.L] };
  }
  const there = valueAt(old, operand.path);
  if (there !== undefined) return there;
  if ('otherwise' in operand) return resolve(operand.otherwise, old);
  throw IMPOSSIBLE;
}

function total(a: Value, b: Value, sign: 1 | -1): Value {
  const sum = 'N' in a && 'N' in b ? sumOf(a.N, b.N, sign) : undefined;
  if (sum === undefined) throw IMPOSSIBLE;
  return { N: sum };
}

function sumOrUnion(there: Value, value: Value): Value {
  if ('N' in value) return total(there, value, 1);
  return ofSets(there, value, (old, more) => [
    ...old,
    ...more.filter((one) => !old.some((other) => sameValue(one, other))),
  ]) as Value;
}

function difference(there: Value, value: Value): Value | undefined {
  return ofSets(there, value, (old, less) =>
    old.filter((one) => !less.some((other) => sameValue(one, other))),
  );
}

/** A set made of two of one type. An empty one is none. */
function ofSets(
  a: Value,
  b: Value,
  combine: (a: readonly Value[], b: readonly Value[]) => readonly Value[],
): Value | undefined {
  const type = typeOf(a);
  if (!['SS', 'NS', 'BS'].includes(type) || typeOf(b) !== type) throw IMPOSSIBLE;
  const scalar = type[0] as string;
  const members = [a, b].map((set) =>
    (contentOf(set) as string[]).map((one) => ({ [scalar]: one }) as Value),
  ) as [Value[], Value[]];
  const combined = combine(...members).map(contentOf);
  return combined.length === 0 ? undefined : stored({ [type]: combined } as unknown as Value);
}

/** Whether DynamoDB refuses the update before it looks at an item. */
export function isRefused(actions: readonly Action[]): boolean {
  return collide(actions.map(({ path }) => path)) || actions.some(hasWrongType);
}

function hasWrongType(action: Action): boolean {
  switch (action.section) {
    case 'REMOVE':
      return false;
    case 'SET': {
      const { operand, second } = action;
      if (misappends(operand) || (second && misappends(second))) return true;
      return second !== undefined && [operand, second].some((one) => !mayBe('N', one));
    }
    default: {
      const types = ['SS', 'NS', 'BS', ...(action.section === 'ADD' ? ['N'] : [])];
      return !types.includes(typeOf(action.value));
    }
  }
}

/** Whether something is appended that is certainly no list, at any depth. */
function misappends(operand: SetOperand): boolean {
  if ('append' in operand) {
    return operand.append.some((one) => !mayBe('L', one) || misappends(one));
  }
  return 'otherwise' in operand && misappends(operand.otherwise);
}

/** Whether the operand can have the type. That of a path is not known without an item. */
function mayBe(type: string, operand: SetOperand): boolean {
  if ('value' in operand) return typeOf(operand.value) === type;
  return 'append' in operand ? type === 'L' : true;
}

/** The paths from which an update takes values. */
export function readPaths(actions: readonly Action[]): readonly Path[] {
  const pathsOf = (operand: SetOperand | undefined): readonly Path[] => {
    if (operand === undefined || 'value' in operand) return [];
    if ('append' in operand) return operand.append.flatMap(pathsOf);
    return [operand.path, ...('otherwise' in operand ? pathsOf(operand.otherwise) : [])];
  };
  return actions.flatMap((action) =>
    action.section === 'SET' ? [action.operand, action.second].flatMap(pathsOf) : [],
  );
}

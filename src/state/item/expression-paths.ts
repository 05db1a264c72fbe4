import type { Condition, Operand, Path, SetValue, Update } from './expression.ts';

// The paths and attributes that expressions name.

/** Every document path in a condition, in the order of the statement. */
export function pathsOf(condition: Condition): readonly Path[] {
  const paths: Path[] = [];
  mapPaths(condition, (path) => {
    paths.push(path);
    return path;
  });
  return paths;
}

/** A condition with other paths in it. */
export function mapPaths(condition: Condition, map: (path: Path) => Path): Condition {
  const operand = (one: Operand): Operand =>
    one.kind === 'value' ? one : { ...one, path: map(one.path) };
  switch (condition.kind) {
    case 'compare':
      return { ...condition, left: operand(condition.left), right: operand(condition.right) };
    case 'between':
      return {
        ...condition,
        operand: operand(condition.operand),
        low: operand(condition.low),
        high: operand(condition.high),
      };
    case 'in':
      return {
        ...condition,
        operand: operand(condition.operand),
        candidates: condition.candidates.map(operand),
      };
    case 'attribute_exists':
    case 'attribute_not_exists':
    case 'attribute_type':
      return { ...condition, path: map(condition.path) };
    case 'begins_with':
      return {
        ...condition,
        operand: operand(condition.operand),
        prefix: operand(condition.prefix),
      };
    case 'contains':
      return {
        ...condition,
        operand: operand(condition.operand),
        member: operand(condition.member),
      };
    case 'and':
    case 'or':
      return { ...condition, terms: condition.terms.map((term) => mapPaths(term, map)) };
    case 'not':
      return { ...condition, term: mapPaths(condition.term, map) };
    case 'item_equals':
      return condition;
  }
}

/** The top-level attributes that a condition reads. A name may occur more than once. */
export function namesInCondition(condition: Condition | undefined): string[] {
  return condition ? pathsOf(condition).map(([head]) => head) : [];
}

/** The top-level attributes that an update reads or changes. */
export function namesInUpdate(update: Update): string[] {
  return pathsInUpdate(update).map(([head]) => head);
}

/** Every document path that an update reads or changes. */
export function pathsInUpdate(update: Update): Path[] {
  // Each replica asks this for every update, and `flatMap` is several times slower.
  const paths: Path[] = [];
  for (const action of update) {
    paths.push(action.path);
    if (action.kind === 'set') paths.push(...pathsIn(action.value));
  }
  return paths;
}

function pathsIn(value: SetValue): Path[] {
  switch (value.kind) {
    case 'value':
      return [];
    case 'path':
    case 'size':
      return [value.path];
    case 'if_not_exists':
      return [value.path, ...pathsIn(value.otherwise)];
    case 'list_append':
      return [...pathsIn(value.first), ...pathsIn(value.second)];
    case 'plus':
    case 'minus':
      return [...pathsIn(value.left), ...pathsIn(value.right)];
  }
}

import {
  type AttributeValue,
  type Condition,
  ConditionEvaluator,
  type Item,
  type Operand,
  type Path,
  parseAttributeMap,
  parseAttributeValue,
  type StoredItem,
} from '../../../src/state/item/index.ts';

/** Makes a value from its DynamoDB JSON. */
export function value(json: unknown): AttributeValue {
  const parsed = parseAttributeValue(json);
  if (!parsed.ok) throw new Error(parsed.problem.message);
  return parsed.value;
}

/** Makes an item from its DynamoDB JSON. */
export function item(json: unknown): Item {
  const parsed = parseAttributeMap(json);
  if (!parsed.ok) throw new Error(parsed.problem.message);
  return parsed.value;
}

/** Makes a path from a text such as `a.b[3]`, like an expression without placeholders. */
export function path(text: string): Path {
  const [name, ...steps] = text.split(/[.[]/).filter((part) => part !== '');
  const parsed = steps.map((step) => (step.endsWith(']') ? Number(step.slice(0, -1)) : step));
  return [name as string, ...parsed];
}

export function at(text: string): Operand {
  return { kind: 'path', path: path(text) };
}

export function constant(json: unknown): Operand {
  return { kind: 'value', value: value(json) };
}

export function sizeOfPath(text: string): Operand {
  return { kind: 'size', path: path(text) };
}

/** Returns a list or map whose innermost value is at `level`. The value itself has level 1. */
export function nested(level: number, kind: 'L' | 'M'): unknown {
  let json: unknown = { S: 'leaf' };
  for (let i = 1; i < level; i++) json = kind === 'L' ? { L: [json] } : { M: { n: json } };
  return json;
}

export function jsonOf(bytes: Uint8Array | undefined): unknown {
  return bytes && JSON.parse(new TextDecoder().decode(bytes));
}

export function textOf(stored: StoredItem): string {
  return new TextDecoder().decode(stored.json);
}

/** Evaluates a condition without a budget. */
export function evaluateCondition(condition: Condition, on: Item | undefined): boolean | undefined {
  return new ConditionEvaluator(condition, Number.POSITIVE_INFINITY).evaluate(on);
}

import { type Condition, parseAttributeValue } from '../../../state/item/index.ts';
import { ApiError } from '../errors.ts';
import { parseCondition } from './condition.ts';
import { Placeholders } from './placeholders.ts';

type Json = Readonly<Record<string, unknown>>;
type Equality = readonly [attribute: string, value: unknown];

/**
 * The attributes that a KeyConditionExpression requires to equal a value, for the controls of tests. Each value is returned as the request
 * has written it. An invalid expression has no equalities.
 */
export function keyEqualitiesOf(expression: string, names: Json, values: Json): Equality[] {
  const texts = new Map(
    Object.entries(names).map(([key, name]) => [key, typeof name === 'string' ? name : '']),
  );
  const parsed = new Map(
    Object.entries(values).map(([key, json]) => [key, parseAttributeValue(json, 'older')]),
  );
  const written = new Map([...parsed].map(([key, one]) => [one.ok && one.value, values[key]]));

  function equalitiesIn(condition: Condition): Equality[] {
    if (condition.kind === 'and') return condition.terms.flatMap(equalitiesIn);
    if (condition.kind !== 'compare' || condition.comparator !== '=') return [];
    const operands = [condition.left, condition.right];
    const attribute = operands.find((one) => one.kind === 'path');
    const constant = operands.find((one) => one.kind === 'value');
    return attribute && constant ? [[attribute.path[0], written.get(constant.value)]] : [];
  }

  try {
    const placeholders = new Placeholders(texts.size > 0 ? texts : undefined, parsed);
    return equalitiesIn(
      parseCondition('KeyConditionExpression', expression, placeholders).condition,
    );
  } catch (error) {
    if (error instanceof ApiError) return [];
    throw error;
  }
}

import {
  type AttributeValue,
  isSet,
  type Path,
  type Projection,
  type UpdateAction,
} from '../../../state/item/index.ts';
import { accept } from '../decode/attributes.ts';
import { invalidValue } from '../errors.ts';
import { attributeName } from './names.ts';
import type { AttributeUpdates } from './shapes.ts';

/**
 * Translates AttributeUpdates. Source: DynamoDB Developer Guide, "AttributeUpdates". Throws
 * ValidationException.
 */
export function updateOf(updates: AttributeUpdates): readonly UpdateAction[] {
  return Array.from(updates, ([name, update]) => actionOf([attributeName(name)], update));
}

type AttributeUpdate = AttributeUpdates extends ReadonlyMap<string, infer U> ? U : never;

function actionOf(path: Path, { Action: action = 'PUT', Value }: AttributeUpdate): UpdateAction {
  if (Value === undefined) {
    if (action === 'DELETE') return { kind: 'remove', path };
    throw invalidValue('Only DELETE action is allowed when no attribute value is specified');
  }
  const value = accept(Value);
  switch (action) {
    case 'PUT':
      return { kind: 'set', path, value: { kind: 'value', value } };
    case 'ADD':
      return addAction(path, value);
    case 'DELETE':
      if (isSet(value)) return { kind: 'delete', path, value };
      throw invalidValue(`DELETE action with value is not supported for the type ${value.type}`);
  }
}

/** In addition to numbers and sets, the older ADD takes lists and appends them. */
function addAction(path: Path, value: AttributeValue): UpdateAction {
  if (value.type === 'N' || isSet(value)) return { kind: 'add', path, value };
  if (value.type !== 'L') {
    throw invalidValue(`ADD action is not supported for the type ${value.type}`);
  }
  const otherwise = { kind: 'value', value: { type: 'L', value: [] } } as const;
  return {
    kind: 'set',
    path,
    value: {
      kind: 'list_append',
      first: { kind: 'if_not_exists', path, otherwise },
      second: { kind: 'value', value },
    },
  };
}

/** Translates AttributesToGet. Throws ValidationException. */
export function projectionOf(names: readonly string[]): Projection {
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name)) {
      throw invalidValue(`Duplicate value in attribute name: ${name}`);
    }
    seen.add(name);
  }
  return names.map((name): Path => [attributeName(name)]);
}

import {
  type AttributeValue,
  type Item,
  MAX_VALUE_LEVELS,
  parseAttributeValue,
  parseNumber,
  wellFormed,
} from '../../../state/item/index.ts';
import { accept } from '../decode/attributes.ts';
import { validationError } from '../errors.ts';
import { formatLocation } from './reader.ts';
import type { Expression, SourceLocation } from './syntax.ts';

const ROOT = 'root';
const WRONG_BAG =
  'Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags';
const TOO_DEEP = 'Nesting Levels have exceeded supported limits';

/** Gives the values of literals and parameters in one statement. */
export class Constants {
  readonly source: string;
  readonly parameters: readonly AttributeValue[];

  constructor(source: string, parameters: readonly AttributeValue[]) {
    this.source = source;
    this.parameters = parameters;
  }

  location(at: SourceLocation): string {
    return formatLocation(this.source, at);
  }

  /**
   * The value of an expression, or undefined if it depends on an item. Throws ValidationException
   * if DynamoDB has no such value.
   */
  valueOf(expression: Expression): AttributeValue | undefined {
    return this.#value(expression, ROOT, 1);
  }

  /** The item of an INSERT. Throws ValidationException. */
  itemOf(expression: Expression): Item {
    if (expression.kind !== 'map') {
      throw validationError(
        "Unsupported format in item expression. The item of an INSERT has the form {'name': value, ...}",
      );
    }
    return this.#map(expression, () => ROOT, 0);
  }

  /** `path` is the place within the outermost value. `level` counts from 1. */
  #value(expression: Expression, path: string, level: number): AttributeValue | undefined {
    switch (expression.kind) {
      case 'string':
        return { type: 'S', value: wellFormed(expression.text) };
      case 'number': {
        const number = parseNumber(expression.text, 'older');
        if (number.ok) return { type: 'N', value: number.canonical };
        throw validationError(`${number.message} under ${path}`);
      }
      case 'boolean':
        return { type: 'BOOL', value: expression.value };
      case 'null':
        return { type: 'NULL' };
      case 'parameter':
        // It may be the value of an attribute, but no part of one.
        return level === 1 ? this.parameters[expression.position] : undefined;
      case 'list': {
        const members = expression.members.map((member, i) =>
          this.#member(member, `${path}[${i}]`, level + 1),
        );
        return { type: 'L', value: members };
      }
      case 'map':
        return { type: 'M', value: this.#map(expression, (name) => `${path}.${name}`, level) };
      case 'bag':
        return this.#set(expression.members, path, level);
      default:
        return undefined;
    }
  }

  /** A value within another one, which may not depend on an item. */
  #member(expression: Expression, path: string, level: number): AttributeValue {
    if (level > MAX_VALUE_LEVELS) throw validationError(`${TOO_DEEP} under ${path}`);
    const value = this.#value(expression, path, level);
    if (value !== undefined) return value;
    const isNamed = level === 1 && expression.kind === 'path' && expression.path.length === 1;
    const what = isNamed ? expression.path[0] : nodeName(expression);
    throw validationError(
      `Unsupported data type: ${what} under key ${path} at ${this.location(expression.at)}`,
    );
  }

  #map(
    { entries }: Extract<Expression, { kind: 'map' }>,
    pathOf: (name: string) => string,
    level: number,
  ): Item {
    const attributes = new Map<string, AttributeValue>();
    for (const [key, value] of entries) {
      if (key.kind !== 'string') {
        throw validationError(
          `Tuple keys must be of type String. Actual type: ${nodeName(key)} under ${ROOT} at ${this.location(key.at)}`,
        );
      }
      if (key.text === '') {
        throw validationError('Empty attribute name');
      }
      attributes.set(wellFormed(key.text), this.#member(value, pathOf(key.text), level + 1));
    }
    return attributes;
  }

  #set(members: readonly Expression[], path: string, level: number): AttributeValue {
    if (members.length === 0) throw validationError('Empty bags are not supported');
    const [first] = members;
    if (first?.kind === 'path' || first?.kind === 'parameter')
      throw validationError(`${WRONG_BAG} at ${this.location(first.at)}`);
    const values = members.map((member) =>
      isCollection(member) ? undefined : this.#member(member, path, Math.max(2, level)),
    );
    for (const type of ['S', 'N'] as const) {
      const texts = values.flatMap((value) => (value?.type === type ? [value.value] : []));
      if (texts.length === members.length) {
        return accept(parseAttributeValue({ [`${type}S`]: texts }, 'older'));
      }
    }
    throw validationError(WRONG_BAG);
  }
}

function isCollection({ kind }: Expression): boolean {
  return kind === 'list' || kind === 'map' || kind === 'bag';
}

/** The kind of an expression, as DynamoDB's parser names it. */
function nodeName(expression: Expression): string {
  const { kind } = expression;
  switch (kind) {
    case 'call':
      return expression.name;
    case 'path':
      return expression.path.length > 1 ? 'Path' : 'Id';
    case 'number':
      return /^-?\d+$/.test(expression.text) ? 'INT' : 'DECIMAL';
    case 'boolean':
      return 'BOOL';
    case 'null':
      return 'NULL';
    default:
      return kind.charAt(0).toUpperCase() + kind.slice(1);
  }
}

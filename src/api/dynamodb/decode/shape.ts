import type { ArnScope as NodePlace } from '../../policy/index.ts';
import { serializationError } from '../errors.ts';
import {
  lengthAtLeast,
  lengthAtMost,
  TruncatedText,
  type Violations,
} from '../validate/violations.ts';
import type { ItemPlaces } from './packed-items.ts';

/**
 * The declaration of a parameter. It gives the type in TypeScript, the conversion from JSON and the
 * constraints. A whole request is decoded before any of it is checked, since DynamoDB reports wrong
 * JSON types first.
 */
export interface Shape<T> {
  /**
   * Throws SerializationException unless the JSON has the right type. `position` changes only the
   * message.
   */
  decode(json: unknown, position: ValuePosition): T;
  /** Throws an ApiError for what DynamoDB refuses before it decodes the request. */
  readonly admit?: (json: unknown, own: NodePlace) => void;
  /** Notes every constraint that a decoded value breaks. */
  check(value: T, path: string, violations: Violations): void;
  /** Writes the value as Java prints it, for messages. */
  print(value: T, sketch: TruncatedText): void;
  /** An error of such a field is reported alone: nothing after it is checked. */
  readonly decisive?: true;
  /** The state of each field of a structure, for docs/compatibility.md. */
  readonly fields?: ReadonlyMap<string, FieldState>;
  /** Set for the input of an operation that puts items. */
  readonly items?: ItemPlaces;
  /** Set for the input of a batch or transaction whose members may be large. */
  readonly members?: MemberPlaces;
}

/** Where a request has its members. Other objects at the same depth must be unknown to the operation. */
export interface MemberPlaces {
  /** The path to the members. `*` stands for all members of a list or map, and is the last step. */
  readonly path: readonly string[];
  /** The shape that the list of the members was declared with. */
  readonly shape: BatchMember<unknown>;
}

/** The shape of a member that may have been decoded before its request (members.ts). */
export interface BatchMember<T> extends Shape<T> {
  readonly mayBeDecoded: true;
}

/**
 * - `built`: does what it does in DynamoDB.
 * - `kept`: is kept and shown, and has no effect.
 * - `later`: is refused, with a ValidationException that names docs/compatibility.md.
 * - `ignored`: would choose from things of which there are none.
 */
export type FieldState = 'built' | 'kept' | 'later' | 'ignored';

export function printed<T>(shape: Shape<T>, value: T): string {
  const sketch = new TruncatedText();
  shape.print(value, sketch);
  return sketch.text;
}

/** `field`: of a structure; `value`: a member of a list or a map. */
export type ValuePosition = 'field' | 'value';

export type Decoded<S> = S extends Shape<infer T> ? T : never;

const OBJECT_UNEXPECTED = 'Start of structure or map found where not expected';

/**
 * The error for a scalar with another JSON type. It names the token in its place, as DynamoDB's
 * parser does.
 */
function wrongToken(
  json: unknown,
  wanted: 'String' | 'Boolean' | 'Integer' | 'Long' | 'Date',
): Error {
  return serializationError(
    Array.isArray(json)
      ? `Unrecognized collection type class java.lang.${wanted}`
      : typeof json === 'object'
        ? OBJECT_UNEXPECTED
        : `${tokenOf(json)} cannot be converted to ${wanted}`,
  );
}

function tokenOf(json: unknown): string {
  if (typeof json === 'string') return 'STRING_VALUE';
  if (typeof json === 'number') return Number.isInteger(json) ? 'NUMBER_VALUE' : 'DECIMAL_VALUE';
  return json === true ? 'TRUE_VALUE' : 'FALSE_VALUE';
}

/**
 * The error for a list, a map or a structure with another JSON type. `collection` is its Java type.
 */
export function wrongCollection(json: unknown, collection: string, position: ValuePosition): Error {
  return serializationError(
    Array.isArray(json)
      ? `Unrecognized collection type ${collection}`
      : typeof json === 'object'
        ? OBJECT_UNEXPECTED
        : position === 'field'
          ? 'Unexpected field type'
          : 'Unexpected value type in payload',
  );
}

interface StringConstraints {
  /** Lengths are in UTF-16 units, as Java counts them. */
  readonly min?: number;
  readonly max?: number;
  /** The pattern as DynamoDB names it, and one that accepts the same texts in linear time. */
  readonly pattern?: readonly [shown: string, tested: RegExp];
}

export function string(constraints: StringConstraints = {}): Shape<string> {
  const { min = 0, max = Number.POSITIVE_INFINITY, pattern } = constraints;
  const shape: Shape<string> = {
    decode: decodeString,
    check(value, path, violations) {
      if (value.length < min) violations.add(value, path, lengthAtLeast(min));
      if (value.length > max) violations.add(printed(shape, value), path, lengthAtMost(max));
      if (pattern && !pattern[1].test(value))
        violations.add(
          printed(shape, value),
          path,
          `Member must satisfy regular expression pattern: ${pattern[0]}`,
        );
    },
    print: printText,
  };
  return shape;
}

export function printText(value: unknown, sketch: TruncatedText): void {
  sketch.add(String(value));
}

export function decodeString(json: unknown): string {
  if (typeof json !== 'string') throw wrongToken(json, 'String');
  return json;
}

/** One of `members`, which appear in the message in this order. */
export function oneOf<const M extends string>(...members: readonly M[]): Shape<M> {
  return {
    // An unknown word is a broken constraint and not a wrong type: `check` reports it before the
    // value is used.
    decode: (json) => decodeString(json) as M,
    check(value, path, violations) {
      if (members.includes(value)) return;
      violations.add(
        new TruncatedText().add(value).text,
        path,
        `Member must satisfy enum value set: [${members.join(', ')}]`,
      );
    },
    print: printText,
  };
}

export function boolean(): Shape<boolean> {
  return {
    decode(json) {
      if (typeof json !== 'boolean') throw wrongToken(json, 'Boolean');
      return json;
    },
    check() {},
    print: printText,
  };
}

interface NumberConstraints {
  readonly min?: number;
  readonly max?: number;
  /** The name of the parameter in newer messages (`Violations.addUnseen`). */
  readonly unseen?: string;
}

export function integer(constraints: NumberConstraints = {}): Shape<number> {
  return number('Integer', constraints);
}

export function long(constraints: NumberConstraints = {}): Shape<number> {
  return number('Long', constraints);
}

/** Seconds since the Unix epoch, perhaps with a fraction. */
export function timestamp(): Shape<number> {
  return {
    decode(json) {
      if (typeof json !== 'number') throw wrongToken(json, 'Date');
      return json;
    },
    check() {},
    print: printText,
  };
}

/** Fractions are cut off, as DynamoDB does. */
function number(type: 'Integer' | 'Long', constraints: NumberConstraints): Shape<number> {
  const { min = Number.NEGATIVE_INFINITY, max = Number.POSITIVE_INFINITY, unseen } = constraints;
  return {
    decode(json) {
      if (typeof json !== 'number') throw wrongToken(json, type);
      return Math.trunc(json);
    },
    check(value, path, violations) {
      if (value >= min && value <= max) return;
      const rule = value < min ? `greater than or equal to ${min}` : `less than or equal to ${max}`;
      const constraint = `Member must have value ${rule}`;
      if (unseen === undefined) violations.add(String(value), path, constraint);
      else violations.addUnseen(unseen, constraint);
    },
    print: printText,
  };
}

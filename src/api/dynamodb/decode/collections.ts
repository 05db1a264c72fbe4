import { validationError } from '../errors.ts';
import {
  lengthAtLeast,
  lengthAtMost,
  memberName,
  type Violations,
} from '../validate/violations.ts';
import { isObject } from './json.ts';
import {
  type FieldState,
  printed,
  type Shape,
  type ValuePosition,
  wrongCollection,
} from './shape.ts';

interface SizeConstraints {
  readonly min?: number;
  readonly max?: number;
  /**
   * Turns the parameter's place in older messages into its place in newer ones
   * (`Violations.addUnseen`).
   */
  readonly unseen?: (path: string) => string;
}

/** Notes a wrong size; `print` gives the value as it appears in the message. */
function checkSize(
  size: number,
  { min, max, unseen }: SizeConstraints,
  path: string,
  violations: Violations,
  print: () => string,
): void {
  const rules = [
    ...(max !== undefined && size > max ? [lengthAtMost(max)] : []),
    ...(min !== undefined && size < min ? [lengthAtLeast(min)] : []),
  ];
  for (const rule of rules) {
    if (unseen) violations.addUnseen(unseen(path), rule);
    else violations.add(print(), path, rule);
  }
}

/** A list; a null among its members is left out, as a missing field is. */
export function list<T>(member: Shape<T>, size: SizeConstraints = {}): Shape<readonly T[]> {
  const shape: Shape<readonly T[]> = {
    decode(json, position) {
      if (!Array.isArray(json)) throw wrongCollection(json, 'java.util.List', position);
      const members: T[] = [];
      for (const item of json) if (item !== null) members.push(member.decode(item, 'value'));
      return members;
    },
    check(value, path, violations) {
      checkSize(value.length, size, path, violations, () => printed(shape, value));
      value.forEach((item, i) => {
        member.check(item, `${path}.${i + 1}.member`, violations);
      });
    },
    print(value, sketch) {
      sketch.addAll('[', value, ']', (item) => member.print(item, sketch));
    },
  };
  return shape;
}

interface MapConstraints<T> extends SizeConstraints {
  /** Prints the map for the message about keys, if that is not what Java prints. */
  readonly print?: (value: ReadonlyMap<string, T>) => string;
  /** Gives all constraints of the keys as they appear in the message, if this key breaks one. */
  readonly keys?: (key: string, violations: Violations) => readonly string[] | undefined;
}

/**
 * A map of names to values, in the order of the body. It is a Map and never an object, since
 * `__proto__` is an ordinary name (J1).
 */
export function map<T>(
  member: Shape<T>,
  limits: MapConstraints<T> = {},
): Shape<ReadonlyMap<string, T>> {
  const shape: Shape<ReadonlyMap<string, T>> = {
    decode(json, position) {
      if (!isObject(json)) throw wrongCollection(json, 'java.util.Map', position);
      const members = new Map<string, T>();
      for (const key of Object.keys(json)) {
        const value = json[key];
        if (value !== null) members.set(key, member.decode(value, 'value'));
      }
      return members;
    },
    check(value, path, violations) {
      checkSize(value.size, limits, path, violations, () => printed(shape, value));
      checkKeys(value, path, violations);
      for (const [key, item] of value) member.check(item, `${path}.${key}.member`, violations);
    },
    print(value, sketch) {
      sketch.addAll('{', value, '}', ([key, item]) => {
        sketch.add(key).add('=');
        member.print(item, sketch);
      });
    },
  };

  function checkKeys(value: ReadonlyMap<string, T>, path: string, violations: Violations): void {
    if (!limits.keys) return;
    for (const key of value.keys()) {
      const broken = limits.keys(key, violations);
      if (!broken) continue;
      const constraint = `Map keys must satisfy constraint: [${broken.join(', ')}]`;
      violations.add(limits.print?.(value) ?? printed(shape, value), path, constraint);
      return;
    }
  }
  return shape;
}

export interface Field<T, Required extends boolean> {
  readonly shape: Shape<T>;
  readonly required: Required;
  readonly state: FieldState;
}

export function required<T>(shape: Shape<T>): Field<T, true> {
  return { shape, required: true, state: 'built' };
}

export function optional<T>(shape: Shape<T>, state: FieldState = 'built'): Field<T, false> {
  return { shape, required: false, state };
}

type Fields = Readonly<Record<string, Field<unknown, boolean>>>;

/** A required field is there once `check` has found nothing. */
type StructureOf<F extends Fields> = {
  readonly [K in keyof F]: F[K] extends Field<infer T, infer R>
    ? R extends true
      ? T
      : T | undefined
    : never;
};

/**
 * A structure of named fields. Unknown ones are ignored, and null means that a field is absent.
 * `javaName` is the class in messages. Fields are decoded in the order of the body, so that the
 * first wrong one there is named, and checked in the order of the declaration.
 */
export function structure<F extends Fields>(javaName: string, fields: F): Shape<StructureOf<F>> {
  const byName = new Map(Object.entries(fields));
  const members = Array.from(byName, ([name, { shape, required: isRequired }]) => ({
    name,
    shown: memberName(name),
    shape,
    isRequired,
  }));
  const blank = Object.fromEntries(members.map(({ name }) => [name, undefined]));
  const admitted = members.filter(({ shape }) => shape.admit);

  return {
    ...(admitted.length > 0 && {
      admit(json, own) {
        if (isObject(json)) for (const { name, shape } of admitted) shape.admit?.(json[name], own);
      },
    }),
    fields: new Map(Array.from(byName, ([name, { state }]) => [name, state])),
    decode(json: unknown, position: ValuePosition): StructureOf<F> {
      if (!isObject(json))
        throw wrongCollection(json, `class ${JAVA_PACKAGE}.${javaName}`, position);
      // Every field is there from the start, so that all structures of a kind have one hidden
      // class.
      const decoded: Record<string, unknown> = { ...blank };
      for (const name of Object.keys(json)) {
        const field = byName.get(name);
        if (field === undefined) continue;
        const value = json[name];
        if (value !== null) decoded[name] = field.shape.decode(value, 'field');
      }
      return decoded as StructureOf<F>;
    },
    check(value, path, violations) {
      const prefix = path === '' ? '' : `${path}.`;
      for (const { name, shown, shape, isRequired } of members) {
        const member = value[name];
        if (member !== undefined) {
          const before = violations.count;
          shape.check(member, prefix + shown, violations);
          if (shape.decisive && violations.count > before) return;
        } else if (isRequired) {
          violations.add(undefined, prefix + shown, 'Member must not be null');
        }
      }
    },
    print(value, sketch) {
      sketch.addAll(`${javaName}(`, members, ')', ({ name, shown, shape }) => {
        const member = value[name];
        sketch.add(`${shown}=`);
        if (member === undefined) sketch.add('null');
        else shape.print(member, sketch);
      });
    },
  };
}

const JAVA_PACKAGE = 'com.amazonaws.dynamodb.v20120810';

/** Refuses a request that lacks the member with this message, before any constraint is checked. */
export function requiring<I>(member: keyof I, message: string, input: Shape<I>): Shape<I> {
  return {
    ...input,
    check(value, path, violations) {
      if (value[member] === undefined) throw validationError(message);
      input.check(value, path, violations);
    },
  };
}

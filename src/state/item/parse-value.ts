import { byteLengthUtf8, compareBytes } from '../../base/bytes/index.ts';
import { decodeBase64, encodeBase64 } from './base64.ts';
import { MAX_VALUE_LEVELS } from './compare.ts';
import { type ParseMode, parseNumber } from './number.ts';
import { sortedNumbers, sortedSet, textOrder } from './sets.ts';
import { MAX_ATTRIBUTE_NAME_BYTES } from './size.ts';
import { wellFormed } from './text.ts';
import type { AttributeValue, Item } from './value.ts';

/**
 * The kind of a problem. `serialization` means that the JSON has wrong types (SerializationException). The others are
 * ValidationExceptions. `depth` means that the only fault of a value is that it has too many levels.
 */
export interface ValueProblem {
  readonly kind: 'serialization' | 'validation' | 'depth';
  readonly message: string;
  /** Set if the value has more than {@link COMPARED_LEVELS} levels, whatever else is wrong. */
  readonly isVeryDeep?: true;
  /** Set if the only fault of the value is a single level too many. */
  readonly isBarelyTooDeep?: true;
}

export type Parsed<T> =
  | { readonly ok: true; readonly value: T }
  | {
      readonly ok: false;
      readonly problem: ValueProblem;
      /**
       * Defined if the only fault of a value is its depth, unless it is very deep. This value can be used for comparisons in its
       * place. It has an empty set where the original is too deep. No item has an empty set, so it is not equal to any stored
       * value.
       */
      readonly comparable?: T;
    };

/** The maximum number of levels of a value that is only compared with others. */
const COMPARED_LEVELS = 62;

/** Checks an attribute value of a request, `{"S": …}`, after JSON.parse. */
export function parseAttributeValue(
  input: unknown,
  reading: ParseMode = 'newer',
): Parsed<AttributeValue> {
  return parse(reading, (parser) => parser.value(input, 1));
}

/** Checks a map of names and attribute values of a request: an item or the key of an item. */
export function parseAttributeMap(input: unknown, reading: ParseMode = 'newer'): Parsed<Item> {
  return parse(reading, (parser) => parser.attributes(input, 1));
}

function parse<T>(reading: ParseMode, run: (parser: ValueParser) => T): Parsed<T> {
  const parser = new ValueParser(reading);
  try {
    const value = run(parser);
    // The older reading reports the first problem in the text. The newer one reports the depth last.
    const message = reading === 'older' && parser.isDepthFirst ? undefined : parser.firstInvalid;
    if (message === undefined && !parser.isTooDeep) return { ok: true, value };
    const problem: ValueProblem = {
      ...(message === undefined
        ? { kind: 'depth', message: TOO_DEEP }
        : { kind: 'validation', message }),
      ...(message === undefined && !parser.isFarTooDeep && { isBarelyTooDeep: true }),
      ...(parser.isVeryDeep && { isVeryDeep: true }),
    };
    const isComparable = problem.kind === 'depth' && !parser.isVeryDeep;
    return { ok: false, problem, ...(isComparable && { comparable: value }) };
  } catch (error) {
    if (!(error instanceof WrongJson)) throw error;
    return { ok: false, problem: { kind: 'serialization', message: error.message } };
  }
}

/** Aborts the parser at once. DynamoDB checks the JSON types of the whole value before it validates any part of it. */
class WrongJson extends Error {}

const INVALID = 'One or more parameter values were invalid: ';
const EMPTY_VALUE =
  'Supplied AttributeValue is empty, must contain exactly one of the supported datatypes';
const SEVERAL_TYPES =
  'Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes';
const TOO_DEEP =
  'Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit';

const NULL: AttributeValue = { type: 'NULL' };
/** A value that no item has, since sets are never empty. */
const NOWHERE: AttributeValue = { type: 'SS', value: [] };
const TRUE: AttributeValue = { type: 'BOOL', value: true };
const FALSE: AttributeValue = { type: 'BOOL', value: false };

class ValueParser {
  /** The first problem of validation. Parsing continues, since an error in the JSON types further on has priority. */
  firstInvalid: string | undefined = undefined;
  isTooDeep = false;
  isDepthFirst = false;
  isFarTooDeep = false;
  isVeryDeep = false;
  readonly #reading: ParseMode;

  constructor(reading: ParseMode) {
    this.#reading = reading;
  }

  /** `level` counts from 1. Values below {@link MAX_VALUE_LEVELS} are not parsed. */
  value(input: unknown, level: number): AttributeValue {
    if (input === null || input === undefined) return this.#invalid(EMPTY_VALUE);
    if (typeof input !== 'object') throw new WrongJson('Unexpected value type in payload');
    if (Array.isArray(input)) {
      throw new WrongJson('Unrecognized collection type class java.util.ArrayList');
    }
    if (level > MAX_VALUE_LEVELS) {
      this.isTooDeep = true;
      this.isDepthFirst ||= this.firstInvalid === undefined;
      this.isFarTooDeep ||= isDeeperThan(0, input);
      this.isVeryDeep ||= isDeeperThan(COMPARED_LEVELS - level, input);
      return NULL;
    }
    const fields = input as Readonly<Record<string, unknown>>;
    let value: AttributeValue | undefined;
    for (const type of Object.keys(fields)) {
      const content = fields[type];
      // A field with the value null is treated as missing, and so is a field whose name is not a type.
      if (content === null || content === undefined) continue;
      const parsed = this.#content(type, content, level);
      if (!parsed) continue;
      if (value) return this.#invalid(SEVERAL_TYPES);
      value = parsed;
    }
    return value ?? this.#invalid(EMPTY_VALUE);
  }

  attributes(input: unknown, level: number): Map<string, AttributeValue> {
    if (typeof input !== 'object' || input === null) throw new WrongJson('Unexpected field type');
    if (Array.isArray(input)) {
      throw new WrongJson('Unrecognized collection type class java.util.ArrayList');
    }
    const fields = input as Readonly<Record<string, unknown>>;
    const attributes = new Map<string, AttributeValue>();
    for (const name of Object.keys(fields)) {
      this.#checkName(name);
      attributes.set(wellFormed(name), this.value(fields[name], level));
    }
    return attributes;
  }

  #content(type: string, content: unknown, level: number): AttributeValue | undefined {
    switch (type) {
      case 'S':
        return { type, value: text(content) };
      case 'N':
        return { type, value: this.#number(text(content)) };
      case 'B':
        return { type, value: binary(content) };
      case 'BOOL':
        return boolean(content) ? TRUE : FALSE;
      case 'NULL':
        if (boolean(content)) return NULL;
        return this.#invalid(`${INVALID}Null attribute value types must have the value of true`);
      case 'SS':
        return this.#stringSet(list(content).map(text));
      case 'NS':
        return this.#numberSet(list(content).map(text));
      case 'BS':
        return this.#binarySet(list(content));
      case 'L':
        return this.#container(
          { type, value: list(content).map((element) => this.value(element, level + 1)) },
          level,
        );
      case 'M':
        return this.#container({ type, value: this.attributes(content, level + 1) }, level);
      default:
        return undefined;
    }
  }

  /** The content of a container at the last level is too deep. */
  #container(
    container: Extract<AttributeValue, { type: 'L' | 'M' }>,
    level: number,
  ): AttributeValue {
    if (level < MAX_VALUE_LEVELS) return container;
    const size = container.type === 'L' ? container.value.length : container.value.size;
    return size === 0 ? container : NOWHERE;
  }

  #number(written: string): string {
    const result = parseNumber(written, this.#reading);
    if (result.ok) return result.canonical;
    this.#invalid(result.message);
    return '0';
  }

  #stringSet(members: readonly string[]): AttributeValue {
    if (members.length === 0) {
      return this.#invalid(`${INVALID}An string set  may not be empty`);
    }
    const value = sortedSet(members, textOrder('SS'));
    if (value) return { type: 'SS', value };
    const shown =
      this.#reading === 'older'
        ? shownList(members, ', ')
        : shownList(upToRepeat(members, textOrder('SS')).map(quoted), ', ');
    return this.#invalid(`${INVALID}Input collection ${shown} contains duplicates.`);
  }

  #numberSet(members: readonly string[]): AttributeValue {
    if (members.length === 0) {
      return this.#invalid(`${INVALID}An number set  may not be empty`);
    }
    const numbers = members.map((member) => this.#number(member));
    const value = sortedNumbers(numbers);
    if (value) return { type: 'NS', value };
    const message = 'Input collection contains duplicates';
    return this.#invalid(this.#reading === 'older' ? message : `${INVALID}${message}.`);
  }

  #binarySet(members: readonly unknown[]): AttributeValue {
    if (members.length === 0) {
      return this.#invalid(`${INVALID}Binary sets should not be empty`);
    }
    const value = sortedSet(members.map(binary), compareBytes);
    if (value) return { type: 'BS', value };
    const shown =
      this.#reading === 'older'
        ? shownList(members.map(String), ', ')
        : shownList(upToRepeat(members.map(binary), compareBytes).map(quotedBytes), ',');
    return this.#invalid(`${INVALID}Input collection ${shown}of type BS contains duplicates.`);
  }

  #checkName(name: string): void {
    if (name === '') {
      this.#invalid('Empty attribute name');
    } else if (3 * name.length > MAX_ATTRIBUTE_NAME_BYTES) {
      if (byteLengthUtf8(name) > MAX_ATTRIBUTE_NAME_BYTES) {
        this.#invalid('Attribute name is too large, must be less than 65536 bytes');
      }
    }
  }

  /** Stores the problem and returns a value with which parsing continues. The value is never returned to the caller. */
  #invalid(message: string): AttributeValue {
    this.firstInvalid ??= message;
    return NULL;
  }
}

/** Whether an attribute value, as JSON, has more than this number of levels below its own. */
function isDeeperThan(levels: number, input: unknown): boolean {
  if (levels < 0) return true;
  if (typeof input !== 'object' || input === null) return false;
  const { L, M } = input as { readonly L?: unknown; readonly M?: unknown };
  return [L, M].some(
    (content) =>
      typeof content === 'object' &&
      content !== null &&
      Object.values(content).some((element) => isDeeperThan(levels - 1, element)),
  );
}

/**
 * DynamoDB adds the members to a sorted set until one of them is there already. Its message then shows the sorted members, the
 * repeated one, and the rest in the original order.
 */
function upToRepeat<T>(members: readonly T[], order: (a: T, b: T) => number): readonly T[] {
  const places = members.map((_, place) => place);
  places.sort((a, b) => order(members[a] as T, members[b] as T) || a - b);
  let repeat = members.length;
  for (let i = 1; i < places.length; i++) {
    const place = places[i] as number;
    const isRepeat = order(members[places[i - 1] as number] as T, members[place] as T) === 0;
    if (isRepeat) repeat = Math.min(repeat, place);
  }
  return [...members.slice(0, repeat).sort(order), ...members.slice(repeat)];
}

const SHOWN_LENGTH_MAX = 4096;

/** Shortens a list for a message, which must not repeat megabytes of the request. */
function shownList(members: readonly string[], separator: string): string {
  return `[${members.slice(0, SHOWN_LENGTH_MAX).join(separator).slice(0, SHOWN_LENGTH_MAX)}]`;
}

function quoted(member: string): string {
  return `"${member}"`;
}

function quotedBytes(member: Uint8Array): string {
  return `"${encodeBase64(member)}"`;
}

function text(content: unknown): string {
  if (typeof content === 'string') return wellFormed(content);
  if (typeof content === 'number')
    throw new WrongJson(`${numberToken(content)} cannot be converted to String`);
  if (typeof content === 'boolean') {
    throw new WrongJson(`${content ? 'TRUE_VALUE' : 'FALSE_VALUE'} cannot be converted to String`);
  }
  throw structure(content, 'class java.lang.String');
}

function numberToken(value: number): string {
  return Number.isInteger(value) ? 'NUMBER_VALUE' : 'DECIMAL_VALUE';
}

function boolean(content: unknown): boolean {
  if (typeof content === 'boolean') return content;
  if (typeof content === 'string') throw new WrongJson('Unexpected token received from parser');
  if (typeof content === 'number') {
    throw new WrongJson(`${numberToken(content)} cannot be converted to Boolean`);
  }
  throw structure(content, 'class java.lang.Boolean');
}

function binary(content: unknown): Uint8Array {
  if (typeof content !== 'string') {
    if (typeof content === 'object' && content !== null) {
      throw structure(content, 'class java.nio.ByteBuffer');
    }
    throw new WrongJson('only base-64-encoded strings are convertible to bytes');
  }
  const result = decodeBase64(content);
  if (!result.ok) throw new WrongJson(result.message);
  return result.bytes;
}

function list(content: unknown): readonly unknown[] {
  if (Array.isArray(content)) return content;
  if (typeof content === 'object') {
    throw new WrongJson('Start of structure or map found where not expected.');
  }
  throw new WrongJson('Unexpected field type');
}

function structure(content: unknown, wanted: string): WrongJson {
  if (Array.isArray(content)) return new WrongJson(`Unrecognized collection type ${wanted}`);
  return new WrongJson('Start of structure or map found where not expected.');
}

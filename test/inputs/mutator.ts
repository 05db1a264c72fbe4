import { utf8 } from '../../src/base/bytes/index.ts';
import type { SimRandom } from '../../src/sim/index.ts';
import type { Body } from '../conformance/case.ts';

const words = (text: string) => text.split(' ');

const TOKENS = [
  ...words('( ) [ ] { } << >> , : . ; ? = <> != < <= > + - * / || -- /* */ # ` \\ \' " \n \0'),
  ...words('AND OR NOT IN IS BETWEEN SET REMOVE ADD DELETE SELECT FROM WHERE ORDER BY MISSING'),
  ...words('size( contains( begins_with( if_not_exists( list_append( set_add( attribute_type('),
  ...words('pk sk .a [0] [2147483648] [99999999999999999999] [-1] __proto__ constructor'),
  ...words('0 -0 .5 1e125 1e-130 9.9e126 1e99999999999 é 😀 \ud800'),
];
const TEXTS = ['', ' ', 'toString', 'NaN', '9'.repeat(38), '/w==', '////', '=', ...TOKENS];
const NUMBERS = [0, 1, -1, 2, 1.5, 101, 999_999, 1e6, 2 ** 31 - 1, 2 ** 32, 2 ** 53, 1e300];
const OF_EACH_TYPE = [null, true, false, 1, 'a', [], {}, [null], [[]], [{}]];
/** Around the limits of names, keys, expressions and statements. */
const LENGTHS = [30, 255, 256, 1_024, 2_048, 4_000, 8_000, 70_000];
const COUNTS = [2, 2, 3, 5, 21, 26, 100, 101, 301];
const DEPTHS = [1, 2, 31, 32, 33, 250];
/** No part is repeated beyond so many characters. */
const GROWN_MAX = 100_000;
/** Longer parts are not carried from one request to another. */
const BORROWED_MAX = 1_000;

const IS_LANGUAGE = /(Expression|Statement)$/;

type Member = readonly [name: string, value: unknown];

/** The members of the objects in some requests, by the name under which the object stands. */
export class Parts {
  readonly #members = new Map<string, Member[]>();
  readonly #values = new Map<string, unknown[]>();

  add(name: string, json: unknown): void {
    if (Array.isArray(json)) for (const one of json) this.add(name, one);
    if (!isObject(json)) return;
    for (const [key, value] of Object.entries(json)) {
      if (value === undefined || JSON.stringify(value).length > BORROWED_MAX) continue;
      listIn(this.#members, name).push([key, value]);
      listIn(this.#values, key).push(value);
      this.add(key, value);
    }
  }

  membersOf(name: string): readonly Member[] {
    return this.#members.get(name) ?? [['a', { S: 'a' }]];
  }

  valuesOf(name: string): readonly unknown[] {
    return this.#values.get(name) ?? OF_EACH_TYPE;
  }
}

/** Changes requests: their structure, the tokens of their expressions and statements, and their bytes. */
export class Mutator {
  readonly #random: SimRandom;
  readonly #parts: Parts;

  constructor(random: SimRandom, parts: Parts) {
    this.#random = random;
    this.#parts = parts;
  }

  mutated(operation: string, body: Body): Uint8Array {
    const random = this.#random;
    if (typeof body === 'string') return utf8(this.#text(body, operation));
    if (random.once(25)) return this.#bytes(utf8(JSON.stringify(body)));
    let json: unknown = body;
    do json = this.#json(json, operation);
    while (random.once(3));
    return utf8(JSON.stringify(json));
  }

  #bytes(bytes: Uint8Array): Uint8Array {
    const random = this.#random;
    const at = random.below(bytes.length);
    if (random.once(4)) return bytes.subarray(0, at);
    random.fill(random.once(10) ? bytes : bytes.subarray(at, at + 1));
    return bytes;
  }

  #json(json: unknown, name: string): unknown {
    const random = this.#random;
    if (random.once(50)) return random.pick(OF_EACH_TYPE);
    if (isObject(json)) return this.#object(json, name);
    if (random.once(4)) return random.pick(this.#parts.valuesOf(name));
    if (Array.isArray(json)) return this.#list(json, name);
    if (typeof json === 'number') return random.pick(NUMBERS);
    if (typeof json !== 'string') return !json;
    return !IS_LANGUAGE.test(name) && random.once(2) ? random.pick(TEXTS) : this.#text(json, name);
  }

  #object(json: object, name: string): unknown {
    const random = this.#random;
    const members = Object.entries(json);
    if (members.length === 0 || random.once(8)) {
      return Object.fromEntries([...members, random.pick(this.#parts.membersOf(name))]);
    }
    // Most other names of tables end the request early.
    const rest = members.filter(([key]) => key !== 'TableName');
    const usual = rest.length > 0 && !random.once(8) ? rest : members;
    const languages = members.filter(([key]) => IS_LANGUAGE.test(key));
    const [key, value] = random.pick(languages.length > 0 && random.once(2) ? languages : usual);
    const others = members.filter(([other]) => other !== key);
    if (/^[SNBLM]S?$/.test(key) && random.once(3)) return this.#attributeValue(json);
    switch (random.below(30)) {
      case 0:
      case 1:
        return Object.fromEntries(others);
      case 2:
        return Object.fromEntries([...others, [random.pick(TEXTS), value]]);
      case 3: {
        const copies = this.#copies(value).map((copy, i) => [`${key}${i}`, copy]);
        return Object.fromEntries([...members, ...copies]);
      }
      default:
        return { ...json, [key]: this.#json(value, key) };
    }
  }

  /** Another value, or this one deep inside lists and maps. */
  #attributeValue(value: object): unknown {
    const random = this.#random;
    if (!random.once(4)) return random.pick(this.#parts.membersOf('ExpressionAttributeValues'))[1];
    let nested = value;
    for (let depth = random.pick(DEPTHS); depth > 0; depth--) {
      nested = random.once(2) ? { L: [nested] } : { M: { a: nested } };
    }
    return nested;
  }

  #list(list: readonly unknown[], name: string): unknown {
    const random = this.#random;
    if (list.length === 0) return [random.pick(OF_EACH_TYPE)];
    const at = random.below(list.length);
    if (random.once(8)) return list.toSpliced(at, 1);
    if (random.once(8)) return list.toSpliced(at, 1, ...this.#copies(list[at]));
    return list.with(at, this.#json(list[at], name));
  }

  #copies(value: unknown): unknown[] {
    const room = Math.ceil(GROWN_MAX / JSON.stringify([value]).length);
    return Array.from({ length: Math.min(room, this.#random.pick(COUNTS)) }, () => value);
  }

  /** Changes a run of tokens. */
  #text(text: string, name: string): string {
    const random = this.#random;
    const [head, run, tail] = this.#divided(text);
    switch (random.below(10)) {
      case 0:
        return head + tail;
      case 1: {
        const unit = random.once(4) ? random.pick(TOKENS) : run;
        const room = random.pick(LENGTHS) - head.length - tail.length;
        return head + unit.repeat(Math.max(2, room / (unit.length || 1))) + tail;
      }
      case 2: {
        const depth = random.pick(COUNTS);
        const [open, close] = random.pick(BRACKETS);
        return head + open.repeat(depth) + run + close.repeat(depth) + tail;
      }
      case 3:
        return Array.from({ length: 1 + random.below(12) }, () => random.pick(TOKENS)).join(' ');
      case 4:
      case 5:
        return head + this.#divided(this.#otherText(name))[1] + tail;
      case 6: {
        const other = this.#otherText(name).split(' WHERE ').at(-1);
        return text + random.pick([' AND ', ' OR ', ' AND NOT ', ', ', ' ']) + other;
      }
      default:
        return head + random.pick(TOKENS) + (random.once(2) ? run : ' ') + tail;
    }
  }

  #otherText(name: string): string {
    const other = this.#random.pick(this.#parts.valuesOf(name));
    return typeof other === 'string' ? other : '';
  }

  #divided(text: string): readonly [head: string, run: string, tail: string] {
    const tokens = text.match(/(?:[#:]?\w+|'\w*'|.) */gsu) ?? [''];
    const from = this.#random.below(tokens.length);
    const to = from + this.#random.pick([1, 1, 1, 2, 3, 4, 6]);
    const part = (start: number, end?: number) => tokens.slice(start, end).join('');
    return [part(0, from), part(from, to), part(to)];
  }
}

const BRACKETS = [
  ['(', ')'],
  ['[', ']'],
  ["{'a':", '}'],
  ['NOT ', ''],
  ['size(', ')'],
  ['if_not_exists(a,', ')'],
  ['list_append(l,', ')'],
] as const;

function isObject(json: unknown): json is object {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

function listIn<T>(lists: Map<string, T[]>, name: string): T[] {
  const list = lists.get(name) ?? [];
  lists.set(name, list);
  return list;
}

import { concatBytes, ownedBytes, utf8 } from '../../../base/bytes/index.ts';
import type { JsonList } from '../../../state/item/index.ts';

/**
 * The JSON body of a response, put together from parts: members that are stored as JSON already
 * (items) go in as they are (E4).
 */
export class JsonBody {
  readonly #parts: Uint8Array[] = [];
  readonly #items: JsonList | undefined;

  /** The items of a page become the first member, `Items`, and the body is built around them. */
  constructor(items?: JsonList) {
    this.#items = items;
    if (items) this.#parts.push(LIST_CLOSE);
  }

  /** A member from a value for JSON.stringify; undefined leaves it out. */
  member(name: string, value: unknown): this {
    return value === undefined ? this : this.raw(name, utf8(JSON.stringify(value)));
  }

  /** A member from its JSON; undefined leaves it out. */
  raw(name: string, json: Uint8Array | undefined): this {
    if (json === undefined) return this;
    this.#parts.push(this.#opening(name), json);
    return this;
  }

  /** An array of values that are JSON already. */
  rawList(name: string, values: readonly Uint8Array[]): this {
    this.#parts.push(this.#opening(name), LIST_OPEN);
    values.forEach((value, i) => {
      if (i > 0) this.#parts.push(COMMA);
      this.#parts.push(value);
    });
    this.#parts.push(LIST_CLOSE);
    return this;
  }

  finish(): Uint8Array {
    if (this.#parts.length === 0) return EMPTY_BODY;
    this.#parts.push(CLOSE);
    const members = concatBytes(this.#parts);
    return this.#items ? this.#items.between(ITEMS_OPEN, members) : members;
  }

  #opening(name: string): Uint8Array {
    const { first, later } = openingsOf(name);
    return this.#parts.length === 0 ? first : later;
  }
}

const ITEMS_OPEN = utf8('{"Items":[');
const LIST_OPEN = utf8('[');
const LIST_CLOSE = utf8(']');
const COMMA = utf8(',');
const CLOSE = utf8('}');
const EMPTY_BODY = utf8('{}');

/**
 * The beginnings of members that were encoded before. Most members have one of a few names. Names
 * of tables are members, too, so that not all are kept.
 */
const openings = new Map<string, Openings>();
const OPENINGS_MAX = 128;

interface Openings {
  readonly first: Uint8Array;
  readonly later: Uint8Array;
}

function openingsOf(name: string): Openings {
  let known = openings.get(name);
  if (known === undefined) {
    const text = `${JSON.stringify(name)}:`;
    known = { first: utf8(`{${text}`), later: utf8(`,${text}`) };
    if (openings.size < OPENINGS_MAX)
      openings.set(name, { first: ownedBytes(known.first), later: ownedBytes(known.later) });
  }
  return known;
}

export function jsonBytes(value: unknown): Uint8Array {
  return utf8(JSON.stringify(value));
}

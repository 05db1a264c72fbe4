import {
  IN_HEAP_BYTES_MAX,
  ownedBytes,
  utf8,
  utf8Text,
  utf8TextIn,
} from '../../../base/bytes/index.ts';
import { escaped } from '../stored-item.ts';

/** Up to this many names are compared one by one. More are looked up. */
const COMPARED_NAMES_MAX = 16;
/** Matches what is not printable ASCII or needs an escape. Other names are stored as they are. */
const NOT_PLAIN = /[^ !#-[\]-~]/;

interface NamedValue<T> {
  readonly name: string;
  readonly value: T;
}

/** Recognizes some names in the bytes of a layout, without decoding the others. */
export class NameFinder<T> {
  readonly #few: readonly (NamedValue<T> & { readonly bytes: Uint8Array })[] = [];
  readonly #byText: Map<string, NamedValue<T>> | undefined;

  constructor(entries: readonly (readonly [name: string, value: T])[]) {
    if (entries.length <= COMPARED_NAMES_MAX) {
      this.#few = entries.map(([name, value]) => ({ name, bytes: ownName(name), value }));
      return;
    }
    this.#byText = new Map();
    for (const [name, value] of entries)
      this.#byText.set(NOT_PLAIN.test(name) ? utf8Text(storedName(name)) : name, { name, value });
  }

  find(layout: Uint8Array, start: number, end: number): NamedValue<T> | undefined {
    if (this.#byText) return this.#byText.get(utf8TextIn(layout, start, end));
    for (const one of this.#few) {
      const { bytes } = one;
      if (bytes.length !== end - start) continue;
      let same = 0;
      while (same < bytes.length && bytes[same] === layout[start + same]) same++;
      if (same === bytes.length) return one;
    }
    return undefined;
  }
}

/** A finder may live as long as its table (E8). Short plain names are in V8's heap already. */
function ownName(name: string): Uint8Array {
  const bytes = storedName(name);
  return bytes.length === name.length && bytes.length <= IN_HEAP_BYTES_MAX
    ? bytes
    : ownedBytes(bytes);
}

export function storedName(name: string): Uint8Array {
  return utf8(escaped(name));
}

import { CompactItem } from './compact/compact-item.ts';
import { decodeAttributes, Picker } from './compact/pick.ts';
import type { Path, Projection } from './expression.ts';
import type { StoredItem } from './operation.ts';
import { PARTIAL_BYTES_MIN, PartialItem } from './partial-item.ts';
import { projector } from './project.ts';
import { decodeStoredItem, encodeAttributeMap } from './stored-item.ts';
import type { Item } from './value.ts';

/** Decodes as little of stored items as some paths need, in whichever form they are. The paths may overlap. */
export class PathReader {
  readonly #paths: readonly Path[];
  #picker: Picker | undefined;
  #names: ReadonlySet<string> | undefined;

  constructor(paths: readonly Path[]) {
    this.#paths = paths;
  }

  static ofNames(names: Iterable<string>): PathReader {
    return new PathReader(Array.from(names, (name) => [name]));
  }

  /** Returns an item in which each path leads to the same value as in the whole item, or likewise to none. Nothing else is promised of it. */
  read(item: StoredItem): Item {
    if (item instanceof CompactItem) {
      this.#picker ??= new Picker(this.#paths);
      return this.#picker.read(item);
    }
    if (item.json.length < PARTIAL_BYTES_MIN) return decodeStoredItem(item.json);
    this.#names ??= new Set(this.#paths.map(([name]) => name));
    return new PartialItem(item, this.#names).attributes;
  }

  /** Like `read`, but the next call may change the result. */
  lend(item: StoredItem): Item {
    return this.#picker && item instanceof CompactItem ? this.#picker.lend(item) : this.read(item);
  }

  /** See `Picker`. */
  get hasDecodedCollection(): boolean {
    return this.#picker?.hasDecodedCollection ?? false;
  }
}

/** Prepares a function that returns the JSON of an item after the projection, if there is one. */
export function returnedItems(
  projection: Projection | undefined,
): (item: StoredItem) => Uint8Array {
  if (projection === undefined) return jsonOf;
  const project = projector(projection);
  const reader = new PathReader(projection);
  return (item) => encodeAttributeMap(project(reader.read(item)));
}

function jsonOf({ json }: StoredItem): Uint8Array {
  return json;
}

/** Decodes a whole item that has a vector, as a list or as the binary of an index entry. */
export function decodeWithVector(item: StoredItem): Item {
  return item instanceof CompactItem ? decodeAttributes(item) : decodeStoredItem(item.json);
}

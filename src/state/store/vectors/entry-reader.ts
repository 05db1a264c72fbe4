import { InvariantError } from '../../../base/invariant/index.ts';
import {
  type AttributeValue,
  asFilterValue,
  decodeWithVector,
  type Item,
  PathReader,
  unpackVector,
  type VectorSettings,
} from '../../item/index.ts';
import { type Layouts, openStoredValue } from '../stored-value.ts';

/** One version of an entry of a vector index. */
export interface VectorEntry {
  /** It is valid until the next entry is read. */
  readonly vector: Float64Array;
  /** The filter attributes that the entry has. */
  readonly filters: Item;
  readonly size: number;
  attributes(): Item;
}

const NO_FILTERS: Item = new Map();

/** Decodes the entries of one vector index. Attributes that a search does not need are skipped. */
export class EntryReader {
  readonly #settings: VectorSettings;
  readonly #reader: PathReader;
  readonly #layouts: Layouts;
  readonly #floats: Float64Array;

  constructor(settings: VectorSettings, layouts: Layouts) {
    this.#layouts = layouts;
    this.#settings = settings;
    this.#reader = PathReader.ofNames([
      settings.attribute,
      ...settings.filters.map(({ name }) => name),
    ]);
    this.#floats = new Float64Array(settings.dimensions);
  }

  /** `value` is as the engine has it. */
  read(value: Uint8Array): VectorEntry {
    const stored = openStoredValue(value, this.#layouts);
    const found = this.#reader.read(stored);
    const vector = found.get(this.#settings.attribute);
    if (vector?.type !== 'B') throw new InvariantError('an entry of a vector index has no vector');
    return {
      vector: unpackVector(vector.value, this.#floats),
      filters: this.#filtersIn(found),
      size: stored.size,
      attributes: () => decodeWithVector(stored),
    };
  }

  #filtersIn(attributes: Item): Item {
    if (this.#settings.filters.length === 0) return NO_FILTERS;
    const filters = new Map<string, AttributeValue>();
    for (const { name } of this.#settings.filters) {
      const value = attributes.get(name);
      if (value) filters.set(name, asFilterValue(value));
    }
    return filters;
  }
}

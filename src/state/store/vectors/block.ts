import { ByteReader, ByteWriter, compareBytes, nameOf } from '../../../base/bytes/index.ts';
import type { Range } from '../../../storage/engine/index.ts';
import { type Item, readValue, writeValue } from '../../item/index.ts';
import { CodeRows, sketchLengthOf, sketchOf, strideOf } from './codes.ts';
import type { VectorEntry } from './entry-reader.ts';
import { KERNEL_BYTES_MAX, KERNEL_ROWS_MAX } from './kernel.ts';

/** The heap size of the objects of a block, of one combination of filter values, and of each value, in bytes. */
const BLOCK_OVERHEAD = 2048;
const COMBINATION_OVERHEAD = 256;
const VALUE_OVERHEAD = 128;

/** Sketches are kept if they have this part of the squared norms. Those of images or signals have more, and those of embeddings an eighth. */
const SKETCH_SHARE_MIN = 0.5;

/** The number of entries that a new block gets. Changes may bring it to twice as many. */
export function blockRowsOf(dimensions: number): number {
  return Math.floor(Math.min(KERNEL_ROWS_MAX, KERNEL_BYTES_MAX / strideOf(dimensions)) / 2);
}

/** The codes of all entries that a range of the engine's keys had at one moment, in the order of their keys. It never changes. */
export interface Block extends Range {
  readonly rows: number;
  readonly vectors: CodeRows;
  /** Undefined if they would say little about the vectors. */
  readonly sketches: CodeRows | undefined;
  /** The keys follow each other. Row `i` has the bytes from `keyStarts[i]` to `keyStarts[i + 1]`. */
  readonly keys: Uint8Array;
  readonly keyStarts: Uint32Array;
  /** The different combinations of filter values, so that a filter is evaluated once for each, and the position of each row's. */
  readonly combinations: readonly Item[];
  readonly combinationOf: Uint16Array;
  /** The memory of all this. */
  readonly bytes: number;
}

const ALL_ROWS: (readonly number[])[] = [];

/** The numbers from 0 to before `count`. */
export function allRows(count: number): readonly number[] {
  ALL_ROWS[count] ??= Array.from({ length: count }, (_, row) => row);
  return ALL_ROWS[count];
}

export function keyAt({ keys, keyStarts }: Block, row: number): Uint8Array {
  return keys.subarray(keyStarts[row], keyStarts[row + 1]);
}

/** The first row with this key or a later one. */
export function rowFrom(block: Block, key: Uint8Array): number {
  if (compareBytes(key, block.from) <= 0) return 0;
  if (compareBytes(key, block.to) >= 0) return block.rows;
  let [low, high] = [0, block.rows];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes(keyAt(block, middle), key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Makes a block of at most `rowsMax` rows, which are added in the order of their keys. */
export class BlockBuilder {
  #rows = 0;
  readonly #dimensions: number;
  readonly #vectors: CodeRows;
  readonly #sketch: Float64Array;
  #sketches: CodeRows | undefined;
  readonly #keys = new ByteWriter();
  readonly #keyStarts = [0];
  readonly #combinations: Item[] = [];
  readonly #combinationOf: number[] = [];
  /** The positions of the combinations, by their encoded forms. */
  readonly #positions = new Map<string, number>();
  #combinationBytes = 0;

  constructor(dimensions: number, rowsMax: number) {
    const length = sketchLengthOf(dimensions);
    this.#dimensions = dimensions;
    this.#vectors = new CodeRows(dimensions, rowsMax);
    this.#sketch = new Float64Array(length);
    this.#sketches = length > 0 ? new CodeRows(length, rowsMax) : undefined;
  }

  add(key: Uint8Array, { vector, filters }: VectorEntry): void {
    const squares = this.#vectors.set(this.#rows, vector);
    this.#sketches?.set(this.#rows, sketchOf(vector, this.#sketch), squares);
    this.#endRow(key, filters);
  }

  copy(block: Block, row: number): void {
    this.#vectors.copy(this.#rows, block.vectors, row, row + 1);
    this.#sketches =
      block.sketches && this.#sketches?.copy(this.#rows, block.sketches, row, row + 1);
    this.#endRow(keyAt(block, row), block.combinations[block.combinationOf[row] as number] as Item);
  }

  finish({ from, to }: Range): Block {
    const rows = this.#rows;
    const vectors = new CodeRows(this.#dimensions, rows).copy(0, this.#vectors, 0, rows);
    const sketches =
      this.#sketches && this.#sketches.shareKept(rows) >= SKETCH_SHARE_MIN
        ? new CodeRows(this.#sketch.length, rows).copy(0, this.#sketches, 0, rows)
        : undefined;
    const arrays = {
      from: from.slice(),
      to: to.slice(),
      keys: this.#keys.view().slice(),
      keyStarts: Uint32Array.from(this.#keyStarts),
      combinationOf: Uint16Array.from(this.#combinationOf),
    };
    const bytes = Object.values(arrays).reduce(
      (sum, { byteLength }) => sum + byteLength,
      BLOCK_OVERHEAD + vectors.bytes + (sketches?.bytes ?? 0) + this.#combinationBytes,
    );
    return { ...arrays, rows, vectors, sketches, combinations: this.#combinations, bytes };
  }

  #endRow(key: Uint8Array, filters: Item): void {
    this.#rows++;
    this.#keyStarts.push(this.#keys.raw(key).length);
    this.#combinationOf.push(this.#positionOf(filters));
  }

  #positionOf(filters: Item): number {
    const encoded = filters.size > 0 ? encodeFilters(filters) : undefined;
    const name = encoded ? nameOf(encoded) : '';
    const known = this.#positions.get(name);
    if (known !== undefined) return known;
    this.#positions.set(name, this.#combinations.length);
    this.#combinationBytes +=
      COMBINATION_OVERHEAD + VALUE_OVERHEAD * filters.size + 2 * (encoded?.length ?? 0);
    // The values of a decoded entry may be views, which would keep all of it in memory.
    return this.#combinations.push(encoded ? decodeFilters(encoded) : filters) - 1;
  }
}

function encodeFilters(filters: Item): Uint8Array {
  const writer = new ByteWriter(64);
  writeValue(writer, { type: 'M', value: filters });
  return writer.view();
}

function decodeFilters(bytes: Uint8Array): Item {
  const decoded = readValue(new ByteReader(bytes.slice()));
  return decoded.type === 'M' ? decoded.value : new Map();
}

import { ByteReader, ByteWriter, compareBytes, toLatin1 } from '../../../base/bytes/index.ts';
import type { Range } from '../../../storage/engine/index.ts';
import { type Item, readValue, writeValue } from '../../item/index.ts';
import { footprintOf } from './code-memory.ts';
import { CodeRows, type CodeStats, centreOf, strideOf } from './codes.ts';
import type { VectorEntry } from './entry-reader.ts';

/** The heap size of the objects of a block, of one combination of filter values, and of each value, in bytes. */
const BLOCK_OVERHEAD = 2048;
const COMBINATION_OVERHEAD = 256;
const VALUE_OVERHEAD = 128;

const BLOCK_ROWS = 256;
const BLOCK_CODES = 64 * 1024;

/** The number of entries that a new block gets. Changes may bring it to twice as many. */
export function blockRowsOf(dimensions: number): number {
  return Math.floor(Math.min(BLOCK_ROWS, BLOCK_CODES / strideOf(dimensions)));
}

/** All entries that a range of the engine's keys had at one moment, in the order of their keys. It never changes. */
export interface Block extends Range, CodeStats {
  /** How many more vectors may be encoded with this centre. It is then computed again, so that it follows data that drifts. */
  readonly changesLeft: number;
  /** The keys follow each other. Row `i` has the bytes from `keyStarts[i]` to `keyStarts[i + 1]`. */
  readonly keys: Uint8Array;
  readonly keyStarts: Uint32Array;
  /** The different combinations of filter values, so that a filter is evaluated once for each, and the position of each row's. */
  readonly combinations: readonly Item[];
  readonly combinationOf: Uint16Array;
  /** The memory of all this and of the codes. */
  readonly bytes: number;
}

/** A block with its codes, while these are outside the cache. */
export interface EncodedBlock {
  readonly block: Block;
  readonly codes: Int8Array;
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

/** The vectors of the block that is being made, which wait for their centre. */
const pending = new Float64Array(2 * BLOCK_CODES);

/** Makes a block of rows that are added in the order of their keys. It must be finished before another one is begun. */
export class BlockBuilder {
  readonly #dimensions: number;
  readonly #previous: EncodedBlock | undefined;
  /** Each row is a new vector, or the number of a row of the previous version. */
  readonly #rows: (Float64Array | number)[] = [];
  readonly #keys = new ByteWriter();
  readonly #keyStarts = [0];
  readonly #combinations: Item[] = [];
  readonly #combinationOf: number[] = [];
  /** The positions of the combinations, by their encoded forms. */
  readonly #positions = new Map<string, number>();
  #combinationBytes = 0;

  /** A new version of a block keeps the centre of the `previous` one. */
  constructor(dimensions: number, previous?: EncodedBlock) {
    this.#dimensions = dimensions;
    this.#previous = previous;
  }

  add(key: Uint8Array, { vector, filters }: VectorEntry): void {
    const start = this.#rows.length * vector.length;
    pending.set(vector, start);
    this.#addRow(pending.subarray(start, start + vector.length), key, filters);
  }

  /** Takes a row of the previous version. */
  keep(row: number): void {
    const { block } = this.#previous as EncodedBlock;
    this.#addRow(
      row,
      keyAt(block, row),
      block.combinations[block.combinationOf[row] as number] as Item,
    );
  }

  finish({ from, to }: Range): EncodedBlock {
    const added = this.#rows.filter((row) => typeof row !== 'number');
    const { codes, ...encoded } = this.#encode(added);
    const { rows, rowStats } = encoded;
    const keys = this.#keys.view().slice();
    const keyStarts = Uint32Array.from(this.#keyStarts);
    const combinationOf = Uint16Array.from(this.#combinationOf);
    const bytes = [from, to, keys, keyStarts, combinationOf, rowStats].reduce(
      (sum, { byteLength }) => sum + byteLength,
      BLOCK_OVERHEAD + footprintOf(codes.length) + this.#combinationBytes,
    );
    const block = {
      ...encoded,
      from: from.slice(),
      to: to.slice(),
      changesLeft: this.#previous ? this.#previous.block.changesLeft - added.length : rows,
      keys,
      keyStarts,
      combinations: this.#combinations,
      combinationOf,
      bytes,
    };
    return { block, codes };
  }

  #encode(added: readonly Float64Array[]): CodeRows {
    const [previous, dimensions] = [this.#previous, this.#dimensions];
    const centre =
      previous?.codes.subarray(-strideOf(dimensions)).subarray(0, dimensions) ??
      centreOf(added, dimensions);
    const encoded = new CodeRows(centre, this.#rows.length);
    for (const [row, source] of this.#rows.entries()) {
      if (typeof source !== 'number') encoded.set(row, source);
      else if (previous) encoded.copy(row, previous.codes, previous.block, source);
    }
    return encoded;
  }

  #addRow(source: Float64Array | number, key: Uint8Array, filters: Item): void {
    this.#rows.push(source);
    this.#keyStarts.push(this.#keys.raw(key).length);
    this.#combinationOf.push(this.#positionOf(filters));
  }

  #positionOf(filters: Item): number {
    const encoded = filters.size > 0 ? encodeFilters(filters) : undefined;
    const name = encoded ? toLatin1(encoded) : '';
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

import { invariant } from '../../../base/invariant/index.ts';
import { DIMENSIONS_MAX } from '../../item/index.ts';
import { assembleKernel, PAGE_BYTES, ROWS_AT_ONCE } from './wasm-kernel.ts';

/** The maximum number of rows in one call. */
export const KERNEL_ROWS_MAX = 1024;

/** A memory for codes, and the function that scans them where they are. All kernels have the same results. */
export interface Kernel {
  readonly codes: Int8Array;
  /**
   * Returns the dot product of the query with each of these rows, of which row 0 begins at `codes[start]`. A row has as many elements as
   * the query, which is a multiple of `STEP_DIMENSIONS`. The sums must fit into 32 bits. The result has the products at the positions of
   * their rows, and is valid until the next call of any kernel.
   */
  dots(query: Int16Array, start: number, rows: readonly number[]): Int32Array;
}

const results = new Int32Array(KERNEL_ROWS_MAX);

export class ReferenceKernel implements Kernel {
  readonly codes: Int8Array;

  constructor(bytes: number) {
    this.codes = new Int8Array(bytes);
  }

  dots(query: Int16Array, start: number, rows: readonly number[]): Int32Array {
    const { codes } = this;
    for (const row of rows) {
      const at = start + row * query.length;
      let sum = 0;
      for (let i = 0; i < query.length; i++)
        sum = (sum + Math.imul(query[i] as number, codes[at + i] as number)) | 0;
      results[row] = sum;
    }
    return results;
  }
}

interface KernelExports {
  readonly memory: { readonly buffer: ArrayBuffer };
  readonly dots: (list: number, listEnd: number, stride: number) => void;
}

/** The part of WebAssembly's interface that is needed here. Node.js lacks it with `--jitless`. */
declare const WebAssembly:
  | {
      validate(bytes: Uint8Array): boolean;
      Module: new (bytes: Uint8Array) => object;
      Instance: new (module: object) => { readonly exports: KernelExports };
    }
  | undefined;

// The memory has the query, the list of rows, and the codes.
const LIST_AT = 2 * DIMENSIONS_MAX;
const CODES_AT = LIST_AT + 4 * KERNEL_ROWS_MAX;

class SimdKernel implements Kernel {
  readonly codes: Int8Array;
  readonly #query: Int16Array;
  readonly #list: Int32Array;
  readonly #dots: KernelExports['dots'];

  constructor({ memory: { buffer }, dots }: KernelExports, bytes: number) {
    this.codes = new Int8Array(buffer, CODES_AT, bytes);
    this.#query = new Int16Array(buffer, 0, DIMENSIONS_MAX);
    this.#list = new Int32Array(buffer, LIST_AT, KERNEL_ROWS_MAX);
    this.#dots = dots;
  }

  dots(query: Int16Array, start: number, rows: readonly number[]): Int32Array {
    invariant(rows.length > 0 && rows.length <= KERNEL_ROWS_MAX, 'the rows do not fit the kernel');
    const list = this.#list;
    const steps = Math.ceil(rows.length / ROWS_AT_ONCE);
    const last = rows.length - 1;
    const stride = query.length;
    const first = CODES_AT + start;
    const end = ROWS_AT_ONCE * steps;
    // Each step takes one row from each quarter. The processor prefetches four long runs twice as fast as neighbouring rows.
    for (let i = 0, at = 0; i < end; i++, at += ROWS_AT_ONCE) {
      if (at >= end) at -= end - 1;
      list[at] = first + (rows[i < last ? i : last] as number) * stride;
    }
    this.#query.set(query);
    this.#dots(LIST_AT, LIST_AT + Int32Array.BYTES_PER_ELEMENT * end, stride);
    const products = results;
    for (let i = 0, at = 0; i <= last; i++, at += ROWS_AT_ONCE) {
      if (at >= end) at -= end - 1;
      products[rows[i] as number] = list[at] as number;
    }
    return results;
  }
}

/** The compiled modules, by the pages of their memories. */
const modules = new Map<number, object>();

/** Undefined if this runtime cannot run the kernel. */
export function simdKernel(bytes: number): Kernel | undefined {
  if (typeof WebAssembly === 'undefined') return undefined;
  const pages = Math.ceil((CODES_AT + bytes) / PAGE_BYTES);
  let module = modules.get(pages);
  if (!module) {
    const source = assembleKernel(pages);
    if (!WebAssembly.validate(source)) return undefined;
    module = new WebAssembly.Module(source);
    modules.set(pages, module);
  }
  try {
    return new SimdKernel(new WebAssembly.Instance(module).exports, bytes);
  } catch (error) {
    // Each memory reserves gigabytes of addresses, which `ulimit -v` may forbid.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

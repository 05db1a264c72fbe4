import { invariant } from '../../../base/invariant/index.ts';
import { DIMENSIONS_MAX } from '../../item/index.ts';
import { assembleKernel, PAGE_BYTES, ROWS_AT_ONCE } from './wasm-kernel.ts';

/** The limits of one call of a kernel. */
export const KERNEL_ROWS_MAX = 512;
export const KERNEL_BYTES_MAX = 128 * 1024;

/**
 * Returns the dot product of the query with each of these rows of the codes, which ascend. A row has as many elements as the query, which is a multiple of
 * `STEP_DIMENSIONS`. The sums must fit into 32 bits. The result has the products at the positions of their rows, and is valid until the next call.
 */
export type Kernel = (query: Int16Array, codes: Int8Array, rows: readonly number[]) => Int32Array;

export function referenceKernel(): Kernel {
  const results = new Int32Array(KERNEL_ROWS_MAX);
  return (query, codes, rows) => {
    const stride = query.length;
    for (const row of rows) {
      const start = row * stride;
      let sum = 0;
      for (let i = 0; i < stride; i++)
        sum = (sum + Math.imul(query[i] as number, codes[start + i] as number)) | 0;
      results[row] = sum;
    }
    return results;
  };
}

interface KernelExports {
  readonly memory: { readonly buffer: ArrayBuffer };
  dots(codes: number, codesEnd: number, stride: number, results: number): void;
}

/** The part of WebAssembly's interface that is needed here. Node.js lacks it with `--jitless`. */
declare const WebAssembly:
  | {
      validate(bytes: Uint8Array): boolean;
      Module: new (bytes: Uint8Array) => object;
      Instance: new (module: object) => { readonly exports: KernelExports };
    }
  | undefined;

// The memory has the query, the results and the codes. The last call of the loop reads and writes up to three rows too many.
const RESULTS_AT = 2 * DIMENSIONS_MAX;
const CODES_AT = RESULTS_AT + 4 * KERNEL_ROWS_MAX;
const PAGES = Math.ceil((CODES_AT + KERNEL_BYTES_MAX + ROWS_AT_ONCE * DIMENSIONS_MAX) / PAGE_BYTES);

/** The memory of WebAssembly never shrinks, so that codes are copied into a small one. Undefined: this runtime cannot run the kernel. */
export function simdKernel(): Kernel | undefined {
  const exports = instantiated(assembleKernel(PAGES));
  if (!exports) return undefined;
  const { buffer } = exports.memory;
  const [words, bytes] = [new Int16Array(buffer), new Int8Array(buffer)];
  const results = new Int32Array(buffer, RESULTS_AT, KERNEL_ROWS_MAX);
  return (query, codes, rows) => {
    invariant(
      codes.length <= Math.min(KERNEL_BYTES_MAX, KERNEL_ROWS_MAX * query.length),
      'a block has too many codes for the kernel',
    );
    words.set(query);
    const stride = query.length;
    if (2 * rows.length * stride > codes.length) {
      bytes.set(codes, CODES_AT);
      exports.dots(CODES_AT, CODES_AT + codes.length, stride, RESULTS_AT);
      return results;
    }
    // Few rows are gathered, and their results are spread out again.
    for (let i = 0; i < rows.length; i++) {
      const start = (rows[i] as number) * stride;
      bytes.set(codes.subarray(start, start + stride), CODES_AT + i * stride);
    }
    exports.dots(CODES_AT, CODES_AT + rows.length * stride, stride, RESULTS_AT);
    for (let i = rows.length - 1; i >= 0; i--) results[rows[i] as number] = results[i] as number;
    return results;
  };
}

function instantiated(module: Uint8Array): KernelExports | undefined {
  if (typeof WebAssembly === 'undefined' || !WebAssembly.validate(module)) return undefined;
  try {
    return new WebAssembly.Instance(new WebAssembly.Module(module)).exports;
  } catch (error) {
    // Each memory reserves gigabytes of addresses, which `ulimit -v` may forbid.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

let fastest: Kernel | undefined;

/** All kernels have the same results, and keep nothing between calls. One therefore serves all nodes of a process. */
export function fastestKernel(): Kernel {
  fastest ??= simdKernel() ?? referenceKernel();
  return fastest;
}
